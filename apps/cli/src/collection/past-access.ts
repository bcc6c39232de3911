import { hasCode } from '@flotilla/runtime';
import type { DataAccess, KeyReads } from '../cluster-connection.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import type { EntryQueries } from '../entry-queries.ts';
import { exitCode } from '../exit-code.ts';
import { byteCollection } from './byte-collection.ts';
import { boundsOf } from './collection-access.ts';
import { pairPages } from './pair-pages.ts';

/** Runs `work` with the keys that a collection had at a time, or has now. @throws {CommandError} for the future, and for a time that is no longer kept. */
export async function withPastKeys<T>(
  { interrupt: signal, options }: CommandContext,
  data: DataAccess,
  { at, name }: { readonly name: string; readonly at: Date | undefined },
  work: (keys: KeyReads) => Promise<T>,
): Promise<T> {
  const client = await data.transactions();
  try {
    const snapshot = await client.snapshot({ at, signal, timeoutMs: options.timeoutMs }).catch((cause: unknown) => {
      if (!hasCode(cause, 'invalidArgument')) throw cause;
      throw new CommandError((cause as Error).message, exitCode.usage, { cause });
    });
    const view = snapshot.in(byteCollection(client, name));
    return await work({
      queries: {
        entries: (keys) =>
          snapshot.in(client.collection(name, { keys: keys as 'bytes', values: 'bytes' })) as ReturnType<
            EntryQueries['entries']
          >,
        limits: undefined,
        indexes: () => byteCollection(client, name).indexes({ signal, timeoutMs: options.timeoutMs }),
      },
      get: (key) => view.get(key),
      scanPages: (range, limit) => pairPages(view.scan({ ...boundsOf(range), limit, reverse: range.reverse })),
    });
  } catch (cause) {
    if (!hasCode(cause, 'snapshotExpired')) throw cause;
    throw new CommandError((cause as Error).message, exitCode.notDone, {
      cause,
      hint: '`flotilla restore --in` reads a backup or an archive; the setting versionLifetimeSec keeps versions for longer',
    });
  }
}
