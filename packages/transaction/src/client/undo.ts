import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { maxTimestamp } from '../timestamp.ts';
import type { ClientParts } from './client-parts.ts';
import { neverAborted, Patience } from './patience.ts';
import type { GroupAnswer, GroupRequest, Placed, RegionResponse } from './region-requests.ts';
import { placed } from './write-buffer.ts';

/** A transaction that is being rolled back. */
export interface GivenUp {
  readonly start: bigint;
  readonly primary: Uint8Array;
  readonly keys: readonly Uint8Array[];
  /** Whether a commit was tried; else its locks only kept others away. */
  readonly isPrewritten: boolean;
}

interface PlacedKey extends Placed {
  readonly key: Uint8Array;
}

/**
 * Removes what a transaction has in the cluster. What cannot be reached ends by itself after the ttl.
 *
 * Once prewritten, its keys may all be locked, and others may have found out that this makes it committed: so the primary is asked
 * first, which decides for everybody.
 */
export async function undo({ isPrewritten, keys, primary, start }: GivenUp, parts: ClientParts): Promise<void> {
  const { config, requests, resolver, runtime } = parts;
  const patience = new Patience(runtime.clock, config, config.timeoutMs);
  if (isPrewritten) {
    const fate = await resolver.finish(start, primary, patience.options);
    if (fate.type !== 'rolledBack') return;
  }
  const items: readonly PlacedKey[] = keys.map((key) => placed({ key }));
  const groups = await requests.partByRegion(items, ({ key }) => key.length, neverAborted);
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
  const send = async <Request, Response extends RegionResponse>(
    group: readonly PlacedKey[],
    request: GroupRequest<PlacedKey, Request, Response>,
  ): Promise<void> => {
    for (let open = group; open.length > 0; ) {
      const answer: GroupAnswer<PlacedKey, Response> = await requests.group(open, request, patience.options);
      const done = new Set(answer.items);
      open = open.filter((one) => !done.has(one));
    }
  };
  await Promise.all(groups.map((group) => (isPrewritten ? send(group, rollBack) : send(group, unlock))));
}
