import type { DataAccess, KeyAccess, ReadKeys } from './cluster-connection.ts';
import type { InCollection } from './collection/collection-option.ts';
import { type CommandContext, withConnection } from './command-context.ts';
import type { InDirectories } from './directory-option.ts';

/** Runs `work` with the data of the directories that `--data-dir` names, or else with those of the cluster. */
export async function withData<T>(
  context: CommandContext,
  { dataDir }: InDirectories,
  read: ReadKeys,
  work: (data: DataAccess) => Promise<T>,
): Promise<T> {
  if (dataDir === undefined) return withConnection(context, work);
  return (await import('./recover/directory-data.ts')).withDirectoryData(context, dataDir, read, work);
}

/** Runs `work` with the keys of the collection that `--in` names, or else with the raw keys. */
export function withKeys<T>(
  context: CommandContext,
  place: InDirectories & InCollection,
  work: (keys: KeyAccess, data: DataAccess) => Promise<T>,
): Promise<T> {
  return withData(context, place, place.in === undefined ? 'raw' : { collection: place.in }, async (data) => {
    if (place.in === undefined) return work(data, data);
    const { collectionAccess } = await import('./collection/collection-access.ts');
    const { interrupt, options } = context;
    return work(await collectionAccess(data, place.in, { interrupt, timeoutMs: options.timeoutMs }), data);
  });
}
