// Random transactions of patches, puts, deletions and reads, against a model that keeps each value as a flat map of paths.
import { collectionPrefix } from '@flotilla/region';
import { createSeededRandom, type Random } from '@flotilla/runtime';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, type TransactionError } from '@flotilla/transaction';
import { expect, test } from 'vitest';

type Flat = Readonly<Record<string, number>>;
type State = Record<string, Flat | undefined>;

interface Change {
  readonly increment: Flat;
  readonly set: Flat;
  readonly remove: string[];
  readonly min: number | undefined;
  readonly initial: Flat;
}

const paths = ['n', 'm', 'deep.a', 'deep.er.b'];
const keys = ['a', 'b', 'c'];
const passingAll = { '~standard': { validate: async (value: unknown) => ({ value }) } };

function nested(flat: Flat): unknown {
  const value: Record<string, unknown> = {};
  for (const [path, number] of Object.entries(flat)) {
    const names = path.split('.');
    let holder = value;
    for (const name of names.slice(0, -1)) {
      holder[name] ??= {};
      holder = holder[name] as typeof value;
    }
    holder[names.at(-1) as string] = number;
  }
  return value;
}

function flattened(value: unknown, before = ''): Flat | undefined {
  if (value === undefined) return undefined;
  const parts = Object.entries(value as object).map(([name, part]) =>
    typeof part === 'number' ? { [before + name]: part } : flattened(part, `${before}${name}.`),
  );
  return Object.assign({}, ...parts);
}

function drawFlat(random: Random): Flat {
  return Object.fromEntries(paths.filter(() => random.fraction() < 0.5).map((path) => [path, random.integer(0, 9)]));
}

function drawChange(random: Random): Change {
  const lots = paths.map((path) => [path, random.integer(0, 6)] as const);
  const chosen = (...wanted: number[]) => lots.filter(([, lot]) => wanted.includes(lot)).map(([path]) => path);
  const numbers = (some: string[]) => Object.fromEntries(some.map((path) => [path, random.integer(-3, 6)]));
  const min = chosen(0, 1).length > 0 && random.fraction() < 0.3 ? 0 : undefined;
  const initial = random.fraction() < 0.5 ? drawFlat(random) : {};
  return { increment: numbers(chosen(0, 1)), set: numbers(chosen(2)), remove: chosen(3), min, initial };
}

function changed(before: Flat | undefined, { increment, initial, min, remove, set }: Change) {
  const after = { ...(before ?? initial), ...set };
  for (const [path, by] of Object.entries(increment)) after[path] = (after[path] ?? 0) + by;
  for (const path of remove) delete after[path];
  return { after, isRefused: min !== undefined && Object.keys(increment).some((path) => after[path]! < min) };
}

test.each([
  { way: 'JSON in one region', seed: 1, options: {} },
  { way: 'structured values', seed: 2, options: { values: 'structured' } },
  { way: 'two regions', seed: 3, options: {}, isCut: true },
  { way: 'an asynchronous schema', seed: 4, options: { schema: passingAll } },
])('patches do what the model does, with $way', async ({ isCut, options, seed }) => {
  await using cluster = await TestCluster.start(1);
  if (isCut) await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('values'), Buffer.from('b')])));
  const random = createSeededRandom(seed + 10 * Number(process.env['FLOTILLA_PROPERTY_SEED'] ?? 0));
  const db = cluster.createTransactionClient('client');
  const values = db.collection<unknown>('values', options as object);
  await cluster.run(values.createIndex('n', { on: 'n' }));
  const drawKey = () => keys[random.integer(0, keys.length)] as string;
  const asPatch = (change: Change) => ({ ...change, initial: nested(change.initial) });
  const indexed = (state: State) =>
    keys.filter((key) => state[key]?.['n'] !== undefined).sort((x, y) => state[x]!['n']! - state[y]!['n']!);
  let stored: State = {};
  const play = async (): Promise<void> => {
    let own: State = {};
    let isRefused = false;
    const outcome = await db
      .transaction(async (tx) => {
        // A put that was assumed to be new costs a run.
        [own, isRefused] = [{ ...stored }, false];
        const view = tx.in(values);
        for (let left = random.integer(1, 8); left > 0; left -= 1) {
          const [key, lot] = [drawKey(), random.integer(0, 12)];
          if (lot < 6) {
            const change = drawChange(random);
            const result = changed(own[key], change);
            view.patch(key, asPatch(change));
            own[key] = result.after;
            isRefused ||= result.isRefused;
          } else if (lot === 6) {
            own[key] = drawFlat(random);
            view.put(key, nested(own[key]));
          } else if (lot === 7) {
            own[key] = undefined;
            view.delete(key);
          } else if (lot === 8) expect(flattened(await view.get(key))).toEqual(own[key]);
          else if (lot === 9) expect(flattened(await view.update(key, (old) => old))).toEqual(own[key]);
          else if (lot === 10)
            expect((await view.by('n').page({ limit: 9 })).entries.map((one) => one.key)).toEqual(indexed(own));
          else {
            const sum = keys.reduce((total, one) => total + (own[one]?.['m'] ?? 0), 0);
            expect(await view.aggregate({ sum: 'm' })).toEqual({ count: keys.filter((one) => own[one]).length, sum });
          }
        }
      })
      .catch((error: TransactionError) => error.code ?? error);
    expect(outcome).toBe(isRefused ? 'outOfBounds' : undefined);
    if (!isRefused) stored = own;
    const [key, change] = [drawKey(), drawChange(random)];
    const single = changed(stored[key], change);
    const answer = await values.patch(key, asPatch(change)).then(flattened, (error: TransactionError) => error.code);
    expect(answer).toEqual(single.isRefused ? 'outOfBounds' : single.after);
    if (!single.isRefused) stored[key] = single.after;
    expect((await values.getMany(keys)).map((value) => flattened(value))).toEqual(keys.map((one) => stored[one]));
  };
  for (let round = 0; round < 60; round += 1) await cluster.run(play());
  expect((await cluster.run(values.by('n').page({ limit: 9 }))).entries.map(({ key }) => key)).toEqual(indexed(stored));
  expect(await cluster.run(values.by('n').count())).toBe(indexed(stored).length);
});
