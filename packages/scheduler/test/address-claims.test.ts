import { MemoryEngine } from '@flotilla/engine';
import { schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { SchedulerCore } from '../src/scheduler-core.ts';
import { answer, region, store } from './fixtures.ts';

const { address } = store(1);

/** Stores 1 and 2. `found` is what the process at any address says of itself. */
async function cluster(found?: number) {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('scheduler');
  const options = { engine: new MemoryEngine(), runtime, looksAfterRegions: false, findStoreAt: async () => found };
  const core = await SchedulerCore.open(options);
  await core.bootstrap(store(1), region());
  await core.putStore(store(2));
  return {
    core,
    reopen: () => SchedulerCore.open(options),
    pass: (ms: number) => answer(world, runtime.timers.sleep(ms)),
    beat: (storeId: number, at = address) =>
      core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId, address: at })),
    addresses: () => core.getAllStores().map((each) => each.store.address),
  };
}

const refusal = { code: 'impossible', message: expect.stringMatching(/store 2 cannot have .* store 1 is alive/) };

test('a store that answers at its address keeps it, also before its first heartbeat to a new leader', async () => {
  const { addresses, core, reopen } = await cluster(1);
  await expect(core.putStore({ ...store(2), address })).rejects.toMatchObject(refusal);
  await expect((await reopen()).putStore({ ...store(2), address })).rejects.toMatchObject(refusal);
  expect(addresses()).toEqual([address, store(2).address]);
});

test("where nobody answers at the address, the holder's next heartbeat refuses the newcomer", async () => {
  const { addresses, beat, core, pass } = await cluster();
  beat(1);
  await pass(1_000);
  await expect(core.putStore({ ...store(2), address })).rejects.toMatchObject({ code: 'unavailable' });
  await pass(1_000);
  beat(1);
  await expect(core.putStore({ ...store(2), address })).rejects.toMatchObject(refusal);
  expect(addresses()).toEqual([address, store(2).address]);
});

test('two stores swap their addresses without a wait, when the processes there serve no store yet', async () => {
  const { addresses, beat, core } = await cluster(0);
  beat(1);
  beat(2, store(2).address);
  await core.putStore({ ...store(2), address });
  await core.putStore({ ...store(1), address: store(2).address });
  expect(addresses()).toEqual([store(2).address, address]);
});

test('a silent store loses its address, and its heartbeats bring the address back once that is free', async () => {
  const { addresses, beat, core, pass } = await cluster();
  await expect(core.putStore({ ...store(2), address })).rejects.toMatchObject({ code: 'unavailable' });
  await pass(21_000);
  await core.putStore({ ...store(2), address });
  beat(1);
  await pass(10);
  expect(addresses()).toEqual(['', address]);
  await core.putStore(store(2));
  beat(1);
  await pass(10);
  expect(addresses()).toEqual([address, store(2).address]);
});
