import { Deadline } from '@flotilla/runtime';
import { searchKey } from '@flotilla/transaction';
import type { DataAccess } from '../cluster-connection.ts';
import type { CommandContext } from '../command-context.ts';

/** The longest that a hint may delay the command. */
const patienceMs = 1_000;
/** The most collections that a hint names. */
const maxNamed = 3;

/**
 * Sentences that say where else a key exists that was not found. What cannot be read in a short time, or not by this user, is left
 * out, so this never rejects.
 */
export async function hintsAboutKey(
  { interrupt, options, runtime }: CommandContext,
  connection: DataAccess,
  key: Uint8Array,
): Promise<readonly string[]> {
  const client = await connection.transactions().catch(() => undefined);
  if (client === undefined) return [];
  using deadline = new Deadline(runtime, { timeoutMs: Math.min(patienceMs, options.timeoutMs), signal: interrupt });
  const { collections, isTransactional } = await searchKey(client, key, { signal: deadline.signal });
  const hints = collections.slice(0, maxNamed).map((name) => `collection ${name} has this key; --in reads it there`);
  if (isTransactional) hints.push('transactions have this key; `flotilla txn` reads it there');
  return hints;
}
