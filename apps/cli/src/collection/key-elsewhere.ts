import type { WholeTransactionClient } from '@flotilla/transaction';
import type { DataAccess } from '../cluster-connection.ts';
import type { CommandContext } from '../command-context.ts';
import { byteCollection } from './byte-collection.ts';

/** The longest that a hint may delay the command. */
const patienceMs = 1_000;
/** The most collections that are asked for the key. */
const maxCollections = 64;
/** The most collections that a hint names. */
const maxNamed = 3;

/**
 * Sentences that say where else a key exists that is no raw key. What cannot be read in a short time, or not by this user, is left
 * out, so this never rejects.
 */
export async function hintsAboutKey(
  { interrupt, options, runtime }: CommandContext,
  connection: DataAccess,
  key: Uint8Array,
): Promise<readonly string[]> {
  const client = await connection.transactions().catch(() => undefined);
  if (client === undefined) return [];
  const late = new AbortController();
  const timer = runtime.timers.after(Math.min(patienceMs, options.timeoutMs), () => late.abort());
  const signal = AbortSignal.any([interrupt, late.signal]);
  const [names, isTransactional] = await Promise.all([
    collectionsWith(client, key, signal).catch(() => []),
    isTransactionalKey(client, key, signal).catch(() => false),
  ]);
  timer.cancel();
  const hints = names.slice(0, maxNamed).map((name) => `collection ${name} has this key; --in reads it there`);
  if (isTransactional) hints.push('transactions have this key; `flotilla txn` reads it there');
  return hints;
}

async function collectionsWith(
  client: WholeTransactionClient<Uint8Array>,
  key: Uint8Array,
  signal: AbortSignal,
): Promise<readonly string[]> {
  const names = (await client.collections({ signal })).slice(0, maxCollections);
  // Each read gets a signal of its own, since Node warns of many listeners on one.
  const has = (name: string) => byteCollection(client, name).has(key, { signal: AbortSignal.any([signal]) });
  const found = await Promise.all(names.map((name) => has(name).catch(() => false)));
  return names.filter((_name, at) => found[at]);
}

async function isTransactionalKey(
  client: WholeTransactionClient<Uint8Array>,
  key: Uint8Array,
  signal: AbortSignal,
): Promise<boolean> {
  const snapshot = await client.snapshot({ signal });
  return (await snapshot.get(key)) !== undefined;
}
