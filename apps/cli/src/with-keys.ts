import type { DataAccess, KeyAccess, ReadKeys } from './cluster-connection.ts';
import type { InCollection } from './collection/collection-option.ts';
import { type CommandContext, withConnection } from './command-context.ts';

/** The directories of `--data-dir`, unless it names none, or one that a program holds and shares. */
export async function closedDirectories(context: CommandContext): Promise<readonly string[] | undefined> {
  const { dataDir } = context.options;
  if (dataDir?.length !== 1) return dataDir;
  const { isShared } = await import('./open-directory.ts');
  return (await isShared(context, dataDir[0] as string)) ? undefined : dataDir;
}

/** Runs `work`, which only reads. Closed directories are read through a copy, and so may also be those of a cluster's nodes. */
export async function withDataToRead<T>(
  context: CommandContext,
  read: ReadKeys,
  work: (data: DataAccess) => Promise<T>,
): Promise<T> {
  const closed = await closedDirectories(context);
  if (closed === undefined) return withConnection(context, work);
  return (await import('./recover/directory-data.ts')).withDirectoryData(context, closed, read, work);
}

type KeyWork<T> = (keys: KeyAccess, data: DataAccess) => Promise<T>;

/** Runs `work` with the keys of the collection that `--in` names, or else with the raw keys. */
export function withKeys<T>(context: CommandContext, place: InCollection, work: KeyWork<T>): Promise<T> {
  return withConnection(context, async (data) => work(await keysOf(context, place, data), data));
}

/** As `withKeys`, for work that only reads; see `withDataToRead`. */
export function withKeysToRead<T>(context: CommandContext, place: InCollection, work: KeyWork<T>): Promise<T> {
  const read = place.in === undefined ? 'raw' : { collection: place.in };
  return withDataToRead(context, read, async (data) => work(await keysOf(context, place, data), data));
}

async function keysOf(
  { interrupt, options }: CommandContext,
  place: InCollection,
  data: DataAccess,
): Promise<KeyAccess> {
  if (place.in === undefined) return data;
  const { collectionAccess } = await import('./collection/collection-access.ts');
  return collectionAccess(data, place.in, { interrupt, timeoutMs: options.timeoutMs });
}
