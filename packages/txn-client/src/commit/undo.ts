import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { maxTimestamp } from '@flotilla/txn-format';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { type PlacedKey, routable } from '../client/region-requests.ts';
import { eachBatch } from '../client/side-by-side.ts';
import { CallTime } from '../time/call-time.ts';

/** A transaction that is being rolled back. */
export interface GivenUp {
  readonly start: bigint;
  readonly primary: Uint8Array;
  readonly keys: readonly Uint8Array[];
  /** Whether a commit was tried; else its locks only kept others away. */
  readonly isPrewritten: boolean;
  /** Whether a prewrite has met a conflict, so that one key can never be locked. */
  readonly hasConflict: boolean;
}

/**
 * Removes what a transaction has in the cluster. What cannot be reached ends by itself after the ttl.
 *
 * Once prewritten, its keys may all be locked, and others may have found out that this makes it committed: so the primary is asked
 * first, which decides for everybody. After a conflict the transaction cannot be committed, so nobody is asked.
 */
export async function undo(
  { hasConflict, isPrewritten, keys, primary, start }: GivenUp,
  deps: ClientDependencies,
): Promise<void> {
  const { config, requests, resolver } = deps;
  const options = { timeoutMs: config.requestTimeoutMs };
  if (isPrewritten && !hasConflict) {
    const fate = await resolver.finish(start, primary, new CallTime(deps, options));
    if (fate.type !== 'rolledBack') return;
  }
  const items: readonly PlacedKey[] = keys.map((key) => routable({ key }));
  const groups = await requests.batchByRegion(items, ({ key }) => key.length);
  const keysOf = (some: readonly PlacedKey[]) => some.map(({ key }) => key);
  const rollBack = {
    name: 'roll back',
    method: tinykvpb.TinyKv.kvBatchRollback,
    build: (some: readonly PlacedKey[], context: kvrpcpb.Context) =>
      kvrpcpb.BatchRollbackRequest.create({ context, startVersion: start, keys: keysOf(some) }),
  };
  const unlock = {
    name: 'unlock',
    method: flotillapb.Transactions.kvPessimisticRollback,
    build: (some: readonly PlacedKey[], context: kvrpcpb.Context) =>
      kvrpcpb.PessimisticRollbackRequest.create({
        context,
        startVersion: start,
        // Nothing of the transaction comes after this.
        forUpdateTs: maxTimestamp,
        keys: keysOf(some),
      }),
  };
  await eachBatch(groups, (group) =>
    isPrewritten ? requests.sendAll(group, rollBack, options) : requests.sendAll(group, unlock, options),
  );
}
