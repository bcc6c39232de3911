import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, expectTypeOf, test } from 'vitest';
import { type AnyMachineDefinition, connect, defineMachine, open, restore } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory, warningsOf } from '../databases.ts';
import { ledger, ledgerInCents } from './ledger.ts';

const timeoutMs = 60_000;
const openWith = async (directory: string, ...machines: AnyMachineDefinition[]) =>
  closedAfterTest(await open(directory, { machines, timeoutMs }));

async function connected(file?: string) {
  const { resolveStorageNodeConfig, startStorageNode, testStorageNodeConfig } = await import('@flotilla/storage-node');
  const { createSystemRuntime, silentLogger } = await import('@flotilla/runtime');
  const config = resolveStorageNodeConfig({
    ...testStorageNodeConfig,
    dataDir: await temporaryDirectory(),
    machines: file,
  });
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = closedAfterTest(await startStorageNode(config, runtime, { version: 'test', machines: [ledger] }));
  return closedAfterTest(await connect(node.addresses.scheduler, { timeoutMs }));
}

async function shared() {
  const directory = await temporaryDirectory();
  closedAfterTest(await open(directory, { shared: true, machines: [ledger] }));
  return closedAfterTest(await open(directory, { shared: true, hold: false, timeoutMs }));
}

describe.each([
  ['in memory', () => openWith(':memory:', ledger)],
  ['over the network', connected],
  ['in a shared directory', shared],
])('a machine %s', (_, openDatabase) => {
  test('runs commands, queries and watches, for each instance apart', async () => {
    const db = await openDatabase();
    const [tea, coffee] = [db.machine(ledger, 'tea'), db.machine(ledger, 'coffee')];
    expect(await tea.query('total')).toBe(0);
    const watch = tea.watch('total');
    expect((await watch.next()).value).toBe(0);

    const totals = await Promise.all(Array.from({ length: 50 }, () => tea.call('add', 1)));
    expect(totals.sort((left, right) => left - right)).toEqual(Array.from({ length: 50 }, (_, at) => at + 1));
    await coffee.call('add', 7);
    await tea.call('note', ['when', new Map([[1n, new Date(5)]])]);
    expect(await tea.query('note', 'when')).toEqual(new Map([[1n, new Date(5)]]));
    expect(await db.machine('ledger', 'coffee').query('total')).toBe(7);
    expect([await tea.delete(), await tea.delete(), await tea.query('total')]).toEqual([true, false, 0]);

    for (const total of [...totals, 0]) expect((await watch.next()).value).toBe(total);
    const waiting = watch.next();
    await watch.return();
    expect((await waiting).done).toBe(true);
  });
});

test('commands that are made together each have their own outcome, also when the results fill several answers', async () => {
  const padded = defineMachine({
    name: 'padded',
    initial: () => ({ count: 0 }),
    commands: { next: (state, length: number, { random }) => [++state.count, random(), 'x'.repeat(length)] as const },
  });
  const one = (await openWith(':memory:', padded)).machine('padded', 'a');
  const lengths = [3e6, 3e6, -1, 3e6, ...Array.from({ length: 300 }, () => 0)];
  const [unknown, ...outcomes] = await Promise.allSettled([
    one.call('other'),
    ...lengths.map((length) => one.call('next', length)),
  ]);
  expect([unknown, outcomes[2]]).toMatchObject([
    { reason: { code: 'invalidArgument' } },
    { reason: { code: 'machineThrew' } },
  ]);
  const results = outcomes.flatMap((outcome) =>
    outcome.status === 'fulfilled' ? [outcome.value as [number, number, string]] : [],
  );
  expect(results.map(([, , text]) => text.length)).toEqual(lengths.filter((length) => length >= 0));
  expect([0, 1].map((field) => new Set(results.map((result) => result[field])).size)).toEqual([303, 303]);
  expect(await one.call('next', 0)).toMatchObject({ 0: 305 });
});

test('the types follow from the definition', async () => {
  const tea = (await openWith(':memory:', ledger)).machine(ledger, 'tea');
  expectTypeOf(await tea.call('add', 1)).toEqualTypeOf<number>();
  expectTypeOf(await tea.query('total')).toEqualTypeOf<number>();
  // @ts-expect-error: there is no such command.
  await expect(tea.call('ad', 1)).rejects.toMatchObject({ code: 'invalidArgument', message: /did you mean add/ });
  // @ts-expect-error: there is no such query.
  await expect(tea.query('toString')).rejects.toMatchObject({ code: 'invalidArgument' });
  // @ts-expect-error: the input is a number.
  await expect(tea.call('add', () => 1)).rejects.toThrow('ledger.add: input: a function cannot be stored');
});

test('a mistake of the program fails its caller, and the machine goes on', async () => {
  const odd = defineMachine({
    name: 'odd',
    initial: () => ({}),
    commands: { promise: () => Promise.reject(new Error('late')), result: () => new URL('a:b') },
  });
  const db = await openWith(':memory:', ledger, odd);
  const tea = db.machine(ledger, 'tea');
  await expect(tea.query('inverse')).rejects.toMatchObject({ code: 'machineThrew' });
  await expect(tea.call('addAndThrow', 4)).rejects.toMatchObject({
    code: 'machineThrew',
    message: 'ledger.addAndThrow: too much',
    cause: { name: 'RangeError', code: 'overdrawn' },
  });
  const watch = tea.watch('inverse');
  expect((await watch.next()).value).toBe(0.25);
  await tea.call('add', -4);
  await expect(watch.next()).rejects.toThrow('the total is zero');

  await expect(db.machine(odd, 'a').call('promise')).rejects.toThrow('must be synchronous');
  await expect(db.machine(odd, 'a').call('result')).rejects.toThrow('its result cannot be sent');
  await expect(db.machine('absent', 'a').call('add')).rejects.toMatchObject({ code: 'machineUnusable' });
  await expect(tea.call('note', ['large', 'x'.repeat(2 ** 20)])).rejects.toThrow('the limit is 1048576');
  await expect(db.transaction(() => tea.call('add', 1))).rejects.toThrow(
    'refused inside the function of a transaction',
  );
  expect(() => db.machine(ledger, '')).toThrow('the id must be a string');
  expect(await tea.call('add', 1)).toBe(1);

  const reading = tea.watch('total');
  await reading.next();
  const ended = expect(reading.next()).rejects.toMatchObject({ code: 'closed' });
  await db.close();
  await ended;
  await expect(tea.call('add', 1)).rejects.toMatchObject({ code: 'closed' });
});

test('what a refused asynchronous function does later does not reach the state', async () => {
  const addLater = (state: { count: number }) => {
    state.count += 1;
    return Promise.resolve().then(() => (state.count += 100));
  };
  const late = defineMachine({
    name: 'late',
    initial: () => ({ count: 0 }),
    commands: { addLater },
    queries: { count: (state) => state.count, later: (state) => Promise.resolve().then(() => (state.count += 100)) },
  });
  const one = (await openWith(':memory:', late)).machine(late, 'a');
  await expect(one.call('addLater')).rejects.toThrow('must be synchronous');
  expect(await one.query('count')).toBe(1);
  await expect(one.query('later')).rejects.toThrow('must be synchronous');
  expect(await one.query('count')).toBe(1);
});

test("a node's module of machines may await at its top level", async () => {
  const file = join(await temporaryDirectory(), 'machines.mjs');
  await writeFile(
    file,
    "export default [{ name: await 'echo', initial: () => ({}), commands: { say: (_, text) => text } }];",
  );
  expect(await (await connected(file)).machine('echo', 'a').call('say', 'hello')).toBe('hello');
});

test('a wrong definition is refused', async () => {
  const { commands, initial, name } = ledger;
  const flawOf = (change: object) => () => defineMachine({ name, initial, commands, ...change });
  expect(flawOf({ commands: { async add() {} } })).toThrow('commands.add: must be synchronous');
  expect(flawOf({ name: 'a/b' })).toThrow('name: expected 1 to 100');
  expect(flawOf({ groups: 65 })).toThrow('groups: expected a whole number from 1 to 64');
  expect(flawOf({ querys: {} })).toThrow("Did you mean 'queries'");
  expect(flawOf({ previous: ledger })).toThrow('previous: expected a definition with the same name and a lower');
  await expect(open(':memory:', { machines: [ledger, ledgerInCents] })).rejects.toThrow('two are named ledger');
});

test('states outlast a close and a restore, in all their groups', async () => {
  const root = await temporaryDirectory();
  const spread = { ...ledger, groups: 3 };
  const ids = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
  const db = await openWith(join(root, 'data'), spread);
  await Promise.all(ids.map((id, at) => db.machine(spread, id).call('add', at)));
  const before = Date.now();
  const drawn = await db.machine(spread, 'a').call('draw');
  expect(drawn.time).toBeGreaterThanOrEqual(before);
  expect(new Set(drawn.numbers.filter((number) => number >= 0 && number < 1)).size).toBe(2);
  for (const key of ['x', 'y', 'z']) await db.machine(spread, 'b').call('note', [key, key.repeat(400_000)]);
  await db.backup(join(root, 'backup'));
  await db.close();
  await restore(join(root, 'backup'), join(root, 'restored'));

  for (const name of ['data', 'restored']) {
    const again = await openWith(join(root, name), spread);
    const totals = await Promise.all(ids.map((id) => again.machine(spread, id).call('add', 10)));
    expect(totals).toEqual(ids.map((_, at) => at + 10));
    expect(await again.machine(spread, 'a').query('note', 'drawn')).toEqual(drawn);
    expect(await again.machine(spread, 'b').query('note', 'z')).toBe('z'.repeat(400_000));
    await expect(again.machine(ledger, 'a').query('total')).rejects.toThrow('the machine began with 3');
  }
});

test('an archive has the states, through snapshots and a restart', async () => {
  const root = await temporaryDirectory();
  const options = { machines: [ledger], archive: join(root, 'archive'), timeoutMs };
  for (const key of ['x', 'y']) {
    await using db = await open(join(root, 'data'), options);
    for (let round = 0; round < 3; round += 1) {
      await db.machine(ledger, 'tea').call('note', [key, key.repeat(300_000)]);
      await db.machine(ledger, 'tea').call('add', 1);
    }
  }
  await restore(options.archive, join(root, 'restored'));
  const tea = (await openWith(join(root, 'restored'), ledger)).machine(ledger, 'tea');
  expect([await tea.query('total'), await tea.query('note', 'y')]).toEqual([6, 'y'.repeat(300_000)]);
});

test('a later version upgrades the state, and an earlier one is refused then', async () => {
  const directory = await temporaryDirectory();
  const first = await openWith(directory, ledger);
  await first.machine(ledger, 'tea').call('add', 3);
  await first.close();

  const fail = () => {
    throw new Error('not yet');
  };
  const broken = await openWith(directory, { ...ledgerInCents, upgrade: fail });
  await expect(broken.machine(ledgerInCents, 'tea').call('add', 1)).rejects.toMatchObject({
    code: 'machineUnusable',
    message: 'ledger.add: its state cannot be brought from version 1 to 2, and is kept as it was: not yet',
  });
  await broken.close();

  const second = await openWith(directory, ledgerInCents);
  expect(await second.machine(ledgerInCents, 'tea').call('add', 5)).toBe(305);
  await second.close();
  const back = await openWith(directory, ledger);
  await expect(back.machine(ledger, 'tea').query('total')).rejects.toThrow('the state is of version 2');
});

test('commands that no snapshot has are never run by a later version', async () => {
  const warnings = warningsOf('FLOTILLA_MACHINE_UNSTORABLE');
  const root = await temporaryDirectory();
  // This node cannot store the state, and so leaves the journal as a crash does.
  const add = (state: { total: number; notes: Map<string, unknown> }, amount: number): number => {
    state.notes.set('address', new URL('a:b'));
    return ledger.commands.add(state, amount);
  };
  const first = await openWith(join(root, 'data'), { ...ledger, commands: { add } });
  await first.machine(ledger, 'tea').call('add', 3);
  await first.close();
  expect(warnings).toEqual([expect.stringContaining('state.notes[0][1]: an instance of URL cannot be stored')]);
  await cp(join(root, 'data'), join(root, 'copy'), { recursive: true });

  const alone = await openWith(join(root, 'data'), ledgerInCents);
  await expect(alone.machine(ledgerInCents, 'tea').query('total')).rejects.toThrow('as previous');
  const withPrevious = await openWith(join(root, 'copy'), { ...ledgerInCents, previous: ledger });
  expect(await withPrevious.machine(ledgerInCents, 'tea').query('total')).toBe('300 cents');
});
