import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

const bench = new CommandBench();
let transactions: Awaited<ReturnType<typeof openMemoryTransactions>>;
let directory: string;
let names = 0;
beforeAll(async () => {
  transactions = await openMemoryTransactions();
  bench.cluster.transactionClient = transactions.client;
  directory = await mkdtemp(join(tmpdir(), 'flotilla-round-trip-'));
});
afterAll(() => Promise.all([transactions.close(), rm(directory, { recursive: true, force: true })]));

const formats = ['csv', 'tsv', 'json', 'ndjson'];
const newName = (): string => `c${++names}`;

function run(...args: readonly string[]): Promise<number> {
  bench.clear();
  return bench.run(...args);
}

async function entriesOf(name: string, values: 'bytes' | 'json' = 'bytes') {
  const entries = await Array.fromAsync(
    transactions.client.collection(name, { keys: 'bytes', values: values as 'bytes' }).scan(),
  );
  return entries.map(({ expiresAt, key, value }) => ({ key, value, expiresAt }));
}

interface Sample {
  readonly options: { readonly keys: string; readonly values: string };
  readonly entries: readonly (readonly [unknown, unknown, Date | undefined])[];
}

async function stored({ entries, options }: Sample): Promise<string> {
  const name = newName();
  const collection = transactions.client.collection(name, options as { keys: 'text'; values: 'json' });
  await Promise.all(entries.map(([key, value, expiresAt]) => collection.put(key as string, value, { expiresAt })));
  return name;
}

/** Texts that mean something to a reader of files. */
const awkward = fc.constantFrom(
  ...['', ' ', 'key', 'value', 'id', 'sep=;', 'a|b', 'a,b;c', '"', "'a", '=1', 'a\tb', 'a\r\nb', 'C:\\temp\\new', '\\'],
  ...['007', '1.10', '1.1', ' 7', 'true', 'null', '{ "a": 1 }', '[1,\n2]', '["a", 1]', '{"$date":"x"}', '0xff'],
  ...['\ufeff{}', '\ufffd', '\0', '\u2028', '\u00a0', 'é😀'],
);
const text = fc.oneof(
  { arbitrary: awkward, weight: 3 },
  { arbitrary: fc.string({ unit: 'binary', maxLength: 4 }), weight: 1 },
);
const bytes = fc.uint8Array({ maxLength: 4 }).map((array) => Buffer.from(array));
const expiry = fc.option(fc.date({ min: new Date('2200-01-01'), max: new Date('9000-01-01'), noInvalidDate: true }), {
  nil: undefined,
  freq: 2,
});
const fieldName = fc.constantFrom(
  'value',
  'Value',
  'key',
  'encoding',
  'expiresAt',
  'document',
  'a:text',
  'a;b',
  '$date',
  '__proto__',
);
const json = fc.oneof(text, fc.jsonValue({ maxDepth: 1 }), fc.dictionary(fieldName, text, { maxKeys: 2 }));
const structured = fc.anything({
  key: fieldName,
  maxDepth: 1,
  withBigInt: true,
  withDate: true,
  withMap: true,
  withSet: true,
});

function samples(
  kinds: Record<string, fc.Arbitrary<unknown>>,
  values: Record<string, fc.Arbitrary<unknown>>,
): fc.Arbitrary<Sample> {
  return fc
    .tuple(fc.constantFrom(...Object.entries(kinds)), fc.constantFrom(...Object.entries(values)))
    .chain(([key, value]) =>
      fc.record({
        options: fc.constant({ keys: key[0], values: value[0] }),
        entries: fc.array(fc.tuple(key[1], value[1], expiry), { minLength: 1, maxLength: 4 }),
      }),
    );
}

test.each([...formats.map((format) => [format]), ['json', '--typed'], ['ndjson', '--typed']])(
  'load gives back the bytes and expiries that export has written as %s, case %#',
  async (format, ...flags) => {
    const keys = { text, bytes, tuple: fc.array(fc.oneof(text, fc.integer(), fc.bigInt(), bytes), { maxLength: 2 }) };
    await fc.assert(
      fc.property(samples(keys, { text, bytes, json, structured }), fc.boolean(), async (sample, isNamed) => {
        const [from, to] = [await stored(sample), newName()];
        const file = join(directory, isNamed ? `${from}.${format}` : from);
        expect(
          await run('export', file, '--format', format as string, '--in', from, ...flags),
          bench.terminal.errors,
        ).toBe(0);
        expect(await run('load', file, '--in', to), bench.terminal.errors).toBe(0);
        expect(await entriesOf(to)).toEqual(await entriesOf(from));
      }),
      { numRuns: 30 },
    );
  },
);

test.each(formats)(
  'documents with their expiries come back from %s, or one of the commands refuses',
  async (format) => {
    const cell = fc.oneof(text, fc.constantFrom(1.1, 12, true, null), fc.jsonValue({ maxDepth: 1 }));
    const fields = fc.dictionary(
      fc.oneof(
        { arbitrary: fieldName, weight: 30 },
        { arbitrary: fc.constantFrom('$expiresAt', ' ', 'a|b'), weight: 1 },
      ),
      cell,
      { maxKeys: 3 },
    );
    const outcomes = { same: 0, refused: 0 };
    await fc.assert(
      fc.property(
        samples({ text }, { json: fields }),
        fc.constantFrom('id', 'key', 'value'),
        async (sample, keyName) => {
          const entries = sample.entries.map(
            ([key, value, expiresAt]) => [key, { ...(value as object), [keyName]: key }, expiresAt] as const,
          );
          const [from, to] = [await stored({ ...sample, entries }), newName()];
          const file = join(directory, `${from}.${format}`);
          const code =
            (await run('export', file, '--in', from, '--key', keyName)) ||
            (await run('load', file, '--in', to, '--key', keyName));
          outcomes[code === 0 ? 'same' : 'refused'] += 1;
          if (code === 0) expect(await entriesOf(to, 'json')).toEqual(await entriesOf(from, 'json'));
          else expect(code, bench.terminal.errors).toBe(65);
        },
      ),
      { numRuns: 30 },
    );
    expect(outcomes.same).toBeGreaterThan(2 * outcomes.refused);
  },
);

test('an expiry that is no time, or has no collection, is a bad line, and one that has passed is counted', async () => {
  const file = join(directory, 'expiring.ndjson');
  await writeFile(file, '{"key":"a","value":"1","expiresAt":"2200-02-30T00:00:00Z"}\n');
  expect(await run('load', file, '--in', newName())).toBe(65);
  expect(bench.terminal.errors).toContain('"expiresAt" must be a time with its zone');
  await writeFile(file, '{"key":"a","value":"1","expiresAt":"1970-01-01T00:00:00Z"}\n');
  expect(await run('load', file)).toBe(65);
  expect(bench.terminal.errors).toContain('raw keys cannot expire');
  expect(await run('load', file, '--in', 'passed')).toBe(0);
  expect(bench.terminal.errors).toContain('1 record had expired already');
  expect(await entriesOf('passed')).toEqual([]);
});

test.each(formats)(
  'an export without records leaves the last %s file as it is, unless it is allowed',
  async (format) => {
    const file = join(directory, `orders.${format}`);
    await transactions.client.collection('orders').put('a', { n: 1 });
    expect(await run('export', file, '--in', 'orders')).toBe(0);
    const good = await readFile(file, 'utf8');
    for (const slip of [['--in', 'order'], ['--in', 'order', '--key', 'id'], ['--in', 'orders', '--prefix', 'x'], []]) {
      expect(await run('export', file, ...slip)).toBe(1);
      expect(await readFile(file, 'utf8')).toBe(good);
    }
    expect(await run('export', '-', '--format', format, '--in', 'order')).toBe(1);
    expect([bench.terminal.output, bench.terminal.errors]).toEqual([
      '',
      expect.stringContaining('no collection "order"'),
    ]);
    expect(await run('export', '-', '--in', 'orders', '--prefix', 'x')).toBe(0);
    expect(await run('export', file, '--in', 'order', '--allow-empty')).toBe(0);
    expect(await run('load', file, '--in', newName())).toBe(0);
    expect(bench.terminal.errors).toContain('loaded 0 records');
  },
);
