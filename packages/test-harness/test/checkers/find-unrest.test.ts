import { expect, it } from 'vitest';
import { findUnrest, type StoreActivity } from '../../src/checkers/find-unrest.ts';

const metrics = {
  snapshotsSending: 0,
  snapshotsReceiving: 0,
  snapshotsApplying: 0,
  claimedRanges: 0,
  regionTasksPending: 0,
  applyQueueBytes: 0,
  pendingLogBytes: 0,
  raftMailboxLength: 0,
  storeMailboxLength: 0,
  applyMailboxLength: 0,
  schedulerMailboxLength: 0,
};

function unrestWith(changed: Partial<StoreActivity>, operators: string[] = []): string[] {
  const store = { storeId: 1, replicas: [{ region: { id: 5 }, leader: {} }], metrics, snapshotFiles: [], ...changed };
  return findUnrest({ stores: [store], regions: [{ id: 5, peers: [{ storeId: 1 }] }], operators });
}

it('names each thing that is not at rest, and nothing in an idle cluster', () => {
  expect(unrestWith({})).toEqual([]);
  expect(unrestWith({}, ['a split'])).toEqual(['an operator is under way: a split']);
  expect(unrestWith({ storeId: 2 })).toEqual(['store 2 keeps a leftover replica of region 5']);
  expect(unrestWith({ replicas: [{ region: { id: 5 } }] })).toEqual([expect.stringContaining('is not ready')]);
  expect(unrestWith({ snapshotFiles: ['gen_5'] })).toEqual(['store 1 keeps snapshot files: gen_5']);
  for (const gauge of Object.keys(metrics)) {
    expect(unrestWith({ metrics: { ...metrics, [gauge]: 2 } })).toEqual([`store 1 has ${gauge} = 2`]);
  }
});
