import {
  type AnyMachineDefinition,
  createProgramMachines,
  defineMachine,
  MachineCaller,
  MachineHandle,
} from '@flotilla/coordination/program-machine';
import { dataRange } from '@flotilla/engine';
import type { RegionMachineFamily } from '@flotilla/raftstore';
import { groupRange, keyText } from '@flotilla/region';
import { handOverAndClose, TestCluster, type TestNode } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

const inDollars = defineMachine({
  name: 'till',
  initial: () => ({ dollars: 0 }),
  commands: { add: (state, dollars: number) => (state.dollars += dollars) },
  queries: { shown: (state) => `${state.dollars} dollars` },
});

const inCents = defineMachine({
  name: 'till',
  version: 2,
  upgrade: (state: { dollars: number }) => ({ cents: state.dollars * 100 }),
  initial: () => ({ cents: 0 }),
  commands: {
    add(state, dollars: number) {
      state.cents += dollars * 100;
      return state.cents / 100;
    },
  },
  queries: { shown: (state) => `${state.cents} cents` },
});

const { endKey, startKey } = groupRange({ name: 'till', number: 0 });

/** Three nodes, each with a program of its own. A replica takes the definition that its node has when the replica is loaded. */
async function start(seed: number, ...definitions: (AnyMachineDefinition | undefined)[]) {
  const warnings: string[] = [];
  const familyOf = (definition?: AnyMachineDefinition) =>
    createProgramMachines(definition ? [definition] : [], ({ code }) => warnings.push(code));
  const family: RegionMachineFamily = {
    kindOf(key) {
      const kind = familyOf().kindOf(key);
      if (kind === undefined) return undefined;
      const create: typeof kind.create = (host) => {
        const place = cluster.nodes.findIndex(({ logger }) => logger === host.runtime.logger);
        return familyOf(definitions[place]).kindOf(key)!.create(host);
      };
      return { ...kind, create };
    },
  };
  const cluster = await TestCluster.start(3, { seed, machines: [family], syncMs: { min: 1, max: 3 } });
  const runtime = cluster.world.createRuntime('caller');
  const caller = new MachineCaller({ ...cluster.reachOf(runtime), timeoutMs: 60_000 });
  return {
    ...{ cluster, definitions, warnings },
    instance: (id: string) => new MachineHandle(caller, 'till', id),
    async recordsOn(node: TestNode): Promise<string[]> {
      const pages = await cluster.run(Array.fromAsync(node.kvEngine.iterate(dataRange('default', startKey, endKey))));
      return pages.flat().map(({ key, value }) => `${keyText(key)} ${keyText(value)}`);
    },
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

test.for([
  [1, inCents],
  [2, inCents],
  [3, { ...inCents, previous: inDollars }],
] as const)('a rolling deploy loses no command, and changes over when all have it (seed %i)', async ([seed, next]) => {
  await using world = await start(seed, inDollars, inDollars, inDollars);
  const { cluster, definitions } = world;
  const till = world.instance('north');
  const totals: unknown[] = [];
  let isBusy = true;
  const add = async (): Promise<void> => {
    while (isBusy) {
      totals.push(await till.call('add', 1));
      await cluster.clock.timers.sleep(40);
    }
  };
  const adding = Promise.all([add(), add()]);
  for (const [place, node] of [...cluster.nodes].entries()) {
    await cluster.sleep(1_000);
    expect(await cluster.run(till.query('shown'))).toMatch(/dollars/);
    // With `previous`, no node has to stop cleanly.
    if (!('previous' in next)) await cluster.run(handOverAndClose(cluster, node, {}));
    cluster.crash(node);
    definitions[place] = next;
    await cluster.sleep(500);
    await cluster.restart(node);
  }
  await cluster.sleep(2_000);
  isBusy = false;
  await cluster.run(adding);
  expect(new Set(totals)).toEqual(new Set(totals.map((_, at) => at + 1)));
  expect(await cluster.run(till.query('shown'))).toBe(`${totals.length * 100} cents`);
  await cluster.sleep(3_000);
  expect(world.warnings).toEqual([]);
});

test('nodes that lack a machine keep its records, and leave the lead to the one that has it', async () => {
  await using world = await start(1, undefined, undefined, inDollars);
  const { cluster, definitions } = world;
  const [first, , third] = cluster.nodes as [TestNode, TestNode, TestNode];
  const till = world.instance('north');
  expect(await cluster.run(till.call('add', 5))).toBe(5);
  await cluster.sleep(500);
  expect(await world.recordsOn(first)).toEqual(await world.recordsOn(third));

  cluster.crash(third);
  await expect(cluster.run(till.query('shown', undefined, { timeoutMs: 5_000 }))).rejects.toMatchObject({
    code: 'unavailable',
    message: expect.stringContaining(`store ${third.storeId} is silent`),
  });
  await cluster.put('a', 'data');

  definitions[0] = inDollars;
  cluster.crash(first);
  await cluster.restart(first);
  expect(await cluster.run(till.call('add', 1))).toBe(6);
});

test("a replica that differs is reported, and takes the leader's state", async () => {
  const add = (state: { dollars: number }, dollars: number): number => (state.dollars += 2 * dollars);
  await using world = await start(1, inDollars, inDollars, { ...inDollars, commands: { add } });
  const { cluster } = world;
  const till = world.instance('north');
  const told = await cluster.run(till.call('add', 1));
  await cluster.sleep(5_000);
  expect(new Set(world.warnings)).toEqual(new Set(['FLOTILLA_MACHINE_DIVERGED']));
  for (const node of [...cluster.nodes]) {
    cluster.crash(node);
    expect(await cluster.run(till.query('shown'))).toBe(`${told} dollars`);
    await cluster.restart(node);
    await cluster.sleep(1_000);
  }
});

test('an idle instance leaves memory, and a deleted one leaves no record', async () => {
  let loads = 0;
  const upgrade = (state: { dollars: number }) => {
    loads += 1;
    return { cents: state.dollars * 100 };
  };
  await using world = await start(1, inDollars, inDollars, inDollars);
  const { cluster, definitions } = world;
  const till = world.instance('north');
  await cluster.run(till.call('add', 1));
  await cluster.sleep(3_000);
  definitions.fill({ ...inCents, upgrade });
  for (const node of [...cluster.nodes]) cluster.crash(node);
  for (const node of [...cluster.nodes]) await cluster.restart(node);

  // A query stores nothing, so each load upgrades the snapshot anew.
  for (const [pauseMs, expected] of [
    [0, 1],
    [5_000, 1],
    [65_000, 2],
  ] as const) {
    await cluster.sleep(pauseMs);
    expect([await cluster.run(till.query('shown')), loads]).toEqual(['100 cents', expected]);
  }

  expect(await cluster.run(till.delete())).toBe(true);
  await cluster.sleep(5_000);
  const hasInstance = async () => (await world.recordsOn(cluster.nodes[0]!)).some((record) => record.includes('north'));
  expect(await hasInstance()).toBe(true);
  for (const node of cluster.nodes) node.runtime.clock.jumpWall(600_000);
  await cluster.sleep(1_000);
  expect(await hasInstance()).toBe(false);
  // The caller still has the group's time from before the jump.
  expect(await cluster.run(till.call('add', 3))).toBe(3);
});
