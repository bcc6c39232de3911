import { MemoryEngine } from '@flotilla/engine';
import { raft_serverpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { followLineage } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { StoreLineage } from '../src/store-lineage.ts';

test('a store that cannot write is followed by a scheduler that remembers an earlier number, but not a later one', async () => {
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const ident = raft_serverpb.StoreIdent.create({ clusterId: 1, storeId: 1 });
  const lineage = new StoreLineage({ kvEngine: new MemoryEngine(), runtime, ident });
  const first = await lineage.advance(true);
  lineage.acknowledge(first);
  const second = await lineage.advance(true);
  lineage.acknowledge(second);
  const repeated = await lineage.advance(false);
  expect(followLineage(first.latest, 1, repeated)).toBe(second.latest);
  expect(() => followLineage(second.latest + 1, 1, repeated)).toThrow('is a copy');
});
