import { etcdserverpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { MachineReplica } from './machine-replica.ts';

test('the space that is counted is that of the records, the same after a start, and given back by a purge', async () => {
  const replica = new MachineReplica();
  await replica.machine.load();
  const usage = () => {
    const { recordBytes, heapBytes } = replica.read({ administration: {} }).administration ?? {};
    return { recordBytes, heapBytes };
  };
  const remove = (start: string, end: string): void => {
    const deleteRange = etcdserverpb.DeleteRangeRequest.create({ key: Buffer.from(start), rangeEnd: Buffer.from(end) });
    replica.apply({ deleteRange });
  };
  const compact = (): void => {
    const revision = replica.read({ administration: {} }).administration?.header?.revision ?? 0n;
    replica.apply({ compact: { revision, physical: false } });
    replica.apply({ purge: { limit: 1_000 } });
  };
  replica.apply({ leaseGrant: { ID: 7n, TTL: 60n } });
  for (let round = 0; round < 200; round += 1) {
    const key = Buffer.from(`key ${(round * 7) % 30}`);
    replica.apply({ put: etcdserverpb.PutRequest.create({ key, value: Buffer.alloc(round) }) });
    if (round % 45 === 0) remove('key 1', 'key 2');
    if (round === 120) compact();
  }
  const counted = usage();
  await replica.reload();
  expect(usage()).toEqual(counted);
  const records = await replica.engine.scan({ start: Buffer.from('mr'), end: Buffer.from('ms') });
  expect(counted.recordBytes).toBe(records.reduce((sum, { value }) => sum + value.length, 0));
  remove('key', 'kez');
  expect(usage().heapBytes).toBeLessThan(counted.heapBytes ?? 0);
  replica.apply({ leaseRevoke: { ID: 7n } });
  // A deletion outlives the compaction of its own revision.
  replica.apply({ put: etcdserverpb.PutRequest.create({ key: Buffer.from('z') }) });
  compact();
  const alone = new MachineReplica();
  await alone.machine.load();
  alone.apply({ put: etcdserverpb.PutRequest.create({ key: Buffer.from('z') }) });
  expect(usage().heapBytes).toBe(alone.read({ administration: {} }).administration?.heapBytes);
});
