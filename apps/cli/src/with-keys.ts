import type { DataAccess, KeyAccess, KeyReads, ReadKeys } from './cluster-connection.ts';
import type { InCollection, ReadPlace } from './collection/collection-option.ts';
import { type CommandContext, CommandError, withConnection } from './command-context.ts';
import { exitCode } from './exit-code.ts';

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

/** As `withKeys`, for work that writes. @throws {CommandError} for an internal collection, before anything is sent. */
export async function withKeysToWrite<T>(context: CommandContext, place: InCollection, work: KeyWork<T>): Promise<T> {
  if (place.in !== undefined) (await import('./collection/internal-collection.ts')).refuseIfInternal(place.in);
  return withKeys(context, place, work);
}

/** As `withKeys`, for work that only reads; see `withDataToRead`. */
export async function withKeysToRead<T>(
  context: CommandContext,
  place: ReadPlace,
  work: (keys: KeyReads, data: DataAccess) => Promise<T>,
): Promise<T> {
  const { at, in: name } = place;
  if (at !== undefined && name === undefined) {
    throw new CommandError('raw keys have no earlier versions, so --at needs a collection', exitCode.usage, {
      hint: 'name one with --in',
    });
  }
  return withDataToRead(
    context,
    name === undefined ? 'raw' : { collection: name, isByIndex: place.by !== undefined },
    async (data) => {
      if (at === undefined || name === undefined) return work(await keysOf(context, place, data), data);
      const { withPastKeys } = await import('./collection/past-access.ts');
      return withPastKeys(context, data, { name, at }, (keys) => work(keys, data));
    },
  );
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
