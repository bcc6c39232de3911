import type { MemoryEngine } from '@flotilla/engine';
import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { recordsOfDump } from '../../src/machine-package.ts';
import { MachineReplica } from './machine-replica.ts';

const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text));

async function* dumpOf(replica: MachineReplica): AsyncGenerator<coordinationpb.DumpPiece> {
  const subscription = replica.machine.subscribe(
    coordinationpb.Subscription.encode(
      coordinationpb.Subscription.create({ dump: coordinationpb.DumpRequest.create() }),
    ),
  );
  for (let piece = await subscription.next(); piece !== undefined; piece = await subscription.next()) {
    yield coordinationpb.DumpPiece.decode(piece);
  }
}

test('a machine that begins with the dump of another has what the other had', async () => {
  const source = new MachineReplica();
  await source.machine.load();
  source.apply({ leaseGrant: { ID: 5n, TTL: 60n } });
  for (let count = 0; count < 40; count += 1) {
    const key = bytes(`key ${count % 7}`);
    const lease = count % 7 === 0 ? 5n : 0n;
    // Large enough for several pieces.
    source.apply({ put: etcdserverpb.PutRequest.create({ key, value: new Uint8Array(50_000).fill(count), lease }) });
  }
  source.apply({ deleteRange: etcdserverpb.DeleteRangeRequest.create({ key: bytes('key 1') }) });
  source.apply({ compact: { revision: 20n, physical: false } });
  source.apply({ account: coordinationpb.AccountChange.create({ roleAdd: { name: 'role' } }) });
  const expected = await source.data();

  const target = new MachineReplica();
  let pieces = 0;
  for await (const pairs of recordsOfDump(dumpOf(source))) {
    const batch = target.engine.batch();
    for (const { key, value } of pairs) batch.put(key, value);
    await (target.engine as MemoryEngine).write(batch, { sync: true });
    pieces += 1;
  }
  expect(pieces).toBeGreaterThan(2);
  expect(await target.data()).toEqual(expected);
  await target.machine.load();
  const range = etcdserverpb.RangeRequest.create({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) });
  expect(target.read({ range })).toEqual(source.read({ range }));
});

test('a replica that is cut off answers a query with what it has', async () => {
  const replica = new MachineReplica();
  await replica.machine.load();
  const key = bytes('key');
  replica.apply({ put: etcdserverpb.PutRequest.create({ key }) });
  const query = coordinationpb.Query.encode(
    coordinationpb.Query.create({ range: etcdserverpb.RangeRequest.create({ key }) }),
  );
  const subscription = replica.machine.subscribe(
    coordinationpb.Subscription.encode(coordinationpb.Subscription.create({ query })),
  );
  const answer = coordinationpb.Answer.decode((await subscription.next()) ?? bytes(''));
  expect(answer.range?.kvs).toHaveLength(1);
  expect(await subscription.next()).toBeUndefined();
});
