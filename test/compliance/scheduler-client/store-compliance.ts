import { equal, match, rejects } from 'node:assert/strict';
import { type metapb, schedulerpb } from '@flotilla/protocol';
import { lineageNumbersPerMs } from '@flotilla/scheduler-client';
import { bootstrapped, type ComplianceCase, type ComplianceHarness, rejectsWith, store } from './compliance-fixture.ts';

/** Compliance cases for the identities and addresses of stores. */
export const storeCompliance: readonly ComplianceCase[] = [
  { name: 'lets a store go on from any state that it may have reached', run: followsLineage },
  { name: 'refuses a copy of a store that has lived on, however often it tries', run: refusesCopies },
  { name: 'refuses the second of two processes that go on from one state', run: refusesClones },
  { name: 'believes a store that is ahead of a scheduler from a backup', run: believesTheAhead },
  { name: 'takes a store of a version without lineage, and back again', run: takesOldVersions },
  { name: 'passes on the address of a store that does not serve there', run: movesAddresses },
];

/** Lineage numbers stand for moments; the first is 1 ms after the beginning of time. */
const at = (moment: number): number => moment * lineageNumbersPerMs;
const lineage = (latest: number, ...earlier: readonly number[]): metapb.StoreLineage => {
  return { latest: at(latest), earlier: earlier.map(at) };
};
const started = (...moments: Parameters<typeof lineage>): metapb.Store => ({
  ...store(2),
  lineage: lineage(...moments),
});
const beat = (...moments: Parameters<typeof lineage>): schedulerpb.StoreStats => {
  return schedulerpb.StoreStats.create({ storeId: 2, lineage: lineage(...moments) });
};

async function followsLineage(harness: ComplianceHarness): Promise<void> {
  const client = await bootstrapped(harness);
  await client.putStore(started(1, 0));
  await client.storeHeartbeat(beat(2, 1));
  // The answer was lost, and the store tells the same again.
  await client.storeHeartbeat(beat(2, 1));
  // It started anew without knowing whether 3 had arrived, twice.
  await client.putStore(started(4, 2, 3));
  await client.putStore(started(5, 2, 3, 4));
  await client.storeHeartbeat(beat(6, 5));
  equal((await client.getStore(2))?.lineage, undefined);
}

async function refusesCopies(harness: ComplianceHarness): Promise<void> {
  const client = await bootstrapped(harness);
  await client.putStore(started(1_000, 0));
  await client.storeHeartbeat(beat(2_000, 1_000));
  await client.storeHeartbeat(beat(3_000, 2_000));
  // Of before the store's first start, of an early moment, and one that has tried before.
  for (const copy of [
    started(4_000, 0),
    started(4_000, 1_000),
    started(5_000, 1_000, 4_000),
    started(9_000, 0, 5_000),
  ]) {
    await rejectsWith(client.putStore(copy), 'storeOutdated');
  }
  await rejects(client.putStore(started(4_000, 1_000)), ({ message }: Error) => {
    match(message, /made after 1970-01-01T00:00:01.000Z.* last heard of at 1970-01-01T00:00:03.000Z/);
    return true;
  });
  await client.storeHeartbeat(beat(4_000, 3_000));
}

async function refusesClones(harness: ComplianceHarness): Promise<void> {
  const client = await bootstrapped(harness);
  await client.putStore(started(1, 0));
  await client.storeHeartbeat(beat(2, 1));
  await rejectsWith(client.storeHeartbeat(beat(3, 1)), 'storeOutdated');
  await rejectsWith(client.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 2 })), 'storeOutdated');
}

async function believesTheAhead(harness: ComplianceHarness): Promise<void> {
  const client = await bootstrapped(harness);
  await client.putStore(started(1, 0));
  await client.storeHeartbeat(beat(9, 8));
  await rejectsWith(client.putStore(started(10, 1)), 'storeOutdated');
}

async function takesOldVersions(harness: ComplianceHarness): Promise<void> {
  const client = await bootstrapped(harness);
  await client.putStore(store(2));
  await client.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 2 }));
  await client.putStore(started(1, 0));
  await client.putStore(store(2));
  await client.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 2 }));
  await client.putStore(started(2, 1));
}

async function movesAddresses(harness: ComplianceHarness): Promise<void> {
  const client = await bootstrapped(harness);
  const [first, second] = [store(2), store(3)];
  await client.putStore(first);
  await client.putStore(second);
  await client.putStore({ ...first, address: second.address });
  equal((await client.getStore(3))?.address, '');
  await client.putStore({ ...second, address: first.address });
  equal((await client.getStore(2))?.address, second.address);
  equal((await client.getStore(3))?.address, first.address);
}
