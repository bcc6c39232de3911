import { decodedContent } from '@flotilla/txn-format';
import { limitsIn, verdictOf } from '../rows/bound-kinds.ts';
import { conditionIn } from '../rows/where.ts';

/** For a tool that has no use for a warning of the process: why a limit or a value of `where` fits none of these contents, if one does not. */
export function misfitOfWhere(collection: string, where: unknown, contents: readonly Uint8Array[]): string | undefined {
  const condition = conditionIn({ decode: () => undefined, hasJsonValues: false, hasOwnCodec: false }, { where });
  const values = contents.map((content) => decodedContent(content));
  return (condition === undefined ? [] : limitsIn(condition, true))
    .map((limit) => verdictOf(collection, limit, values))
    .find((verdict) => typeof verdict === 'string');
}
