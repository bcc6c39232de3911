import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import { yieldTo } from './lock-wait.ts';
import { refusalOf } from './prewriter.ts';
import { type PlacedKey, routable, without } from './region-requests.ts';

/** A transaction that locks keys before it reads anything. */
export interface EarlyLocker {
  readonly start: bigint;
  readonly ttlMs: () => number;
}

/**
 * Locks keys, whatever was written to them before, and waits for their holders. Every transaction does so in ascending
 * key order, so these waits cannot deadlock. The first key is the primary.
 */
export async function lockAhead(
  keys: readonly Uint8Array[],
  { start, ttlMs }: EarlyLocker,
  deps: ClientDependencies,
  time: CallTime,
): Promise<void> {
  const { requests, timestamps } = deps;
  const [primaryLock] = keys as readonly [Uint8Array];
  let open: readonly PlacedKey[] = keys.map((key) => routable({ key }));
  while (open.length > 0) {
    const forUpdateTs = await time.timestamp(timestamps);
    const build = (some: readonly PlacedKey[], context: kvrpcpb.Context) => {
      const locked = some.map(({ key }) => key);
      const lockTtl = ttlMs();
      const startVersion = start;
      return kvrpcpb.PessimisticLockRequest.create({
        context,
        keys: locked,
        primaryLock,
        startVersion,
        lockTtl,
        forUpdateTs,
      });
    };
    const request = { name: 'lock', method: flotillapb.Transactions.kvPessimisticLock, build };
    const { items, response } = await requests.group(open, request, time.options);
    const [error] = response.errors;
    if (error === undefined) {
      open = without(open, items);
    } else if (error.locked !== undefined) {
      const primary = open.length < keys.length ? primaryLock : undefined;
      await yieldTo([error.locked], { start, primary }, deps, time);
    } else if (error.conflict === undefined) {
      throw refusalOf(error);
    }
    // Otherwise a key was written since the timestamp was given out.
  }
}
