import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { writeImage } from '../../src/machine/index-image.ts';
import { loadStore } from '../../src/machine/load-store.ts';
import { runAtOnce, Turns } from '../../src/machine/steps.ts';
import { clientCommand, keyTexts } from './command-arbitrary.ts';
import { MachineReplica } from './machine-replica.ts';

const turns = new Turns({ defer: queueMicrotask });

const putOf = (key: string, bytes = 1) => ({
  put: etcdserverpb.PutRequest.create({ key: Buffer.from(key, 'latin1'), value: Buffer.alloc(bytes) }),
});

function compact(replica: MachineReplica, kept: number): void {
  const latest = replica.read({ administration: {} }).administration?.header?.revision ?? 0n;
  replica.apply({ compact: { revision: latest - BigInt(kept), physical: false } });
}

/** All that a load makes of the replica's records, with an image or without. */
async function loaded(replica: MachineReplica, cached?: Uint8Array) {
  await replica.write();
  const cache = { read: async () => cached, write: async () => {} };
  const { store, reach } = await loadStore({ reader: replica.engine, cache }, turns, 0);
  const { heapBytes, index, leases, purgeQueue, revision } = store;
  const image = Buffer.concat(runAtOnce(writeImage(index, revision)));
  const purges: string[] = [];
  for (let item = purgeQueue.take(revision + 1); item !== undefined; item = purgeQueue.take(revision + 1)) {
    purges.push(`${item.version.revision}.${item.version.sub} at ${item.obsoleteAt}`);
  }
  const state = { revision, heapBytes, leases: [...leases.all()], purges: purges.join(), index: image.toString('hex') };
  return { state, image, reach };
}

test('an image of any earlier moment gives the state that the records give', async () => {
  const step = fc.oneof(
    clientCommand,
    fc.constantFrom(...keyTexts).map((key) => coordinationpb.Command.create(putOf(key))),
    fc.record({ kept: fc.nat(12), limit: fc.nat(3) }),
  );
  const steps = fc.array(step, { maxLength: 40, size: 'max' });
  await fc.assert(
    fc.property(steps, steps, async (before, after) => {
      const replica = new MachineReplica();
      await replica.machine.load();
      const take = (item: (typeof before)[number]): void => {
        if ('kept' in item) compact(replica, item.kept);
        replica.apply('kept' in item ? { purge: { limit: item.limit } } : item);
      };
      before.forEach(take);
      const { image } = await loaded(replica);
      after.forEach(take);
      expect((await loaded(replica, image)).state).toEqual((await loaded(replica)).state);
    }),
    { numRuns: 200 },
  );
});

test('an image that is written beside puts and purges waits for the database, and is renewed after a compaction beyond it', async () => {
  const replica = new MachineReplica({ imageAfterBytes: 0 });
  await replica.machine.load();
  const put = (index: number) => replica.apply(putOf(String((index * 7) % 300).padEnd(2_000)));
  for (let index = 0; index < 900; index += 1) put(index);
  const { timers } = replica.world.createRuntime('others');
  const disturb = (turn: number): void => {
    put(turn * 41);
    replica.apply({ purge: { limit: 30 } });
    if (turn < 10) timers.defer(() => disturb(turn + 1));
  };
  for (const revision of [901, 912]) {
    const before = replica.cached;
    compact(replica, 0);
    replica.machine.tick(undefined);
    disturb(0);
    await replica.world.advance(1_000);
    expect(replica.cached === before).toBe(true);
    const { state } = await loaded(replica);
    expect(await loaded(replica, replica.cached)).toMatchObject({ state, reach: { revision } });
  }
});
