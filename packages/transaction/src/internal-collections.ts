// The collections whose entries Flotilla writes for itself. The command and the console show them, but do not write them. Index rows and
// catalogs need no such rule, because they lie among the reserved keys, which no call takes.
import { shellWord } from '@flotilla/collection';
import { queueCollectionPrefix } from '@flotilla/txn-format';

/** The collection in which `flotilla restore --in` notes its targets until they are whole. Its keys are their names. */
export const unfinishedRestoresName = 'restores:unfinished';

/** Why the entries of an internal collection may not be changed by hand, and what to do instead; `undefined` for a user's collection. */
export function writeRefusalOf(collection: string): string | undefined {
  const holds = `the collection ${JSON.stringify(collection)} holds the internal records of`;
  if (collection === unfinishedRestoresName) {
    return `${holds} restores that have not ended; run \`flotilla restore --in\` again to finish one, or with --replace to begin another`;
  }
  if (!collection.startsWith(queueCollectionPrefix)) return undefined;
  const queue = shellWord(collection.slice(queueCollectionPrefix.length));
  return (
    `${holds} a queue, and changing them by hand would spoil its counts; remove a job with \`flotilla queue remove ${queue} ID\` ` +
    "or on the console's Queues page, and add one with `flotilla queue add`"
  );
}
