// A collection is restored in many transactions. From before the first to after the last, it has an entry in the collection
// `restores:unfinished`. That entry tells people that the collection is not whole, and lets the same restore go on.
import { type Collection, type TransactionClient, unfinishedRestoresName } from '@flotilla/transaction';
import type { CommandContext } from '../command-context.ts';

/** What a collection is being restored from. */
export interface RestoreOrigin {
  readonly clusterId: number;
  readonly collection: string;
  /** An ISO time. */
  readonly at: string;
  /** Such a restore is finished only by another replacement, since entries may be left to delete. */
  readonly isReplacement: boolean;
}

/** The restores that have begun and not ended. */
export function unfinishedRestores(client: TransactionClient<Uint8Array>): Collection<RestoreOrigin> {
  return client.collection<RestoreOrigin>(unfinishedRestoresName);
}

/** Warns of each of the collections whose restore has not ended. A user who may not read that gets no warning. */
export async function warnOfUnfinished(
  { interrupt: signal, options, terminal }: CommandContext,
  client: TransactionClient<Uint8Array>,
  names: readonly string[],
): Promise<void> {
  const origins = await unfinishedRestores(client)
    .getMany(names, { signal, timeoutMs: options.timeoutMs })
    .catch(() => []);
  for (const name of names.filter((_, position) => origins[position] !== undefined)) {
    terminal.writeError(
      `warning: the restore of collection ${JSON.stringify(name)} has not ended, so it may lack entries\n`,
    );
  }
}
