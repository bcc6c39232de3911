import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';
import { openMemoryTransactions } from '../transaction/memory-transactions.ts';

let transactions: Awaited<ReturnType<typeof openMemoryTransactions>>;
const bench = new CommandBench();
beforeAll(async () => {
  transactions = await openMemoryTransactions();
  bench.cluster.transactionClient = transactions.client;
});
afterAll(() => transactions.close());

interface RunOptions {
  readonly code?: number;
  readonly input?: string | Uint8Array;
  readonly isTty?: boolean;
}

/** Runs a command line on a collection, checks its exit code, and returns its output. */
async function run(name: string, args: readonly string[], { code = 0, input = '', isTty = false }: RunOptions = {}) {
  bench.clear();
  bench.terminal.type(input);
  bench.terminal.isOutputTty = isTty;
  expect(await bench.run(...args, '--in', name), bench.terminal.errors).toBe(code);
  return bench.terminal.output;
}

const refused = { code: 65 };
const dated = (name: string) => transactions.client.collection(name, { keys: 'tuple', values: 'structured' });

async function entriesOf<Entry extends { key: unknown; value: unknown }>(collection: { scan(): AsyncIterable<Entry> }) {
  const entries: unknown[][] = [];
  for await (const { key, value } of collection.scan()) entries.push([key, value]);
  return entries;
}

test('tuples are taken as a terminal shows them, as keys, prefixes and bounds', async () => {
  const messages = transactions.client.collection('messages', { keys: 'tuple' });
  for (const key of [
    ['acme', 9],
    ['acme', 10],
    ['acme\0', 1],
    ['zeta', 1n],
  ])
    await messages.put(key, { text: 'typo' });
  const keys = (...args: string[]) => run('messages', ['scan', '--keys-only', ...args], { isTty: true });
  for (const key of (await keys()).trim().split('\n')) await run('messages', ['put', key, '{"text":"mended"}']);
  expect(await messages.count({ where: { text: 'mended' } })).toBe(4);
  expect(await run('messages', ['get', '["zeta", 1n]'])).toBe('{"text":"mended"}');
  for (const range of [
    ['--prefix', 'acme'],
    ['--prefix', '["acme"]'],
    ['["acme", 9]', '["acme", 11]'],
  ])
    expect(await keys(...range)).toBe('["acme", 9]\n["acme", 10]\n');
  await run('messages', ['txn'], { input: 'delete ["acme", 9]\nput ["acme", 11] {"text":"new"}\n' });
  expect(
    await messages.getMany([
      ['acme', 9],
      ['acme', 11],
    ]),
  ).toEqual([undefined, { text: 'new' }]);
  await run('messages', ['delete', '--prefix', 'acme'], { code: 64 });
  await run('messages', ['delete', '--prefix', '[]'], { code: 64 });
  expect(await run('messages', ['delete', '--prefix', '["acme"]'])).toBe('deleted 2 keys\n');
  await run('messages', ['delete', '["zeta", 1n]']);
  expect(await messages.count()).toBe(1);
});

test('a write that programs could not read is refused by every command, unless it is forced', async () => {
  const notes = transactions.client.collection('notes', { keys: 'tuple' });
  await notes.put(['a', 1], { n: 1 });
  const writes: [string[], string?][] = [
    [['put', 'plain', '{}']],
    [['put', '[a, 1]', '{}']],
    [['put', '["a", 1]', '{email:b@example.org}']],
    [['put', '["a", 1]', '{ at: 1970-01-01T00:00:00.000Z }', '--values', 'structured']],
    [['put', '61', '7b7d', '--hex']],
    [['txn'], 'put ["a", 2] {}\nput ["a", 3] word\n'],
    [['load', '-'], 'plain\t{}\n'],
    [['load', '-'], '{"key":["a",2],"value":"{"}\n'],
  ];
  for (const [args, input = ''] of writes) {
    await run('notes', args, { ...refused, input });
    expect(bench.terminal.errors).toContain('--force');
  }
  expect(await entriesOf(notes)).toEqual([[['a', 1], { n: 1 }]]);
  await run('notes', ['put', '["a", 1]', '{', '--keys', 'text', '--force']);
  await run('notes', ['put', 'plain', '{}'], refused);
  await run('notes', ['put', 'plain', '{}', '--force']);
  expect(await run('notes', ['delete', '--prefix', 'pl'])).toBe('deleted 1 key\n');
  await run('notes', ['delete', '["a", 1]'], { code: 64 });
  await run('notes', ['delete', '["a", 1]', '--keys', 'text']);
  expect(await entriesOf(notes)).toEqual([[['a', 1], { n: 1 }]]);
});

test('collections of text and bytes take what they took before', async () => {
  await run('texts', ['put', '["a", 1]', '7']);
  expect(bench.terminal.errors).toContain('--keys tuple');
  await run('texts', ['put', '0xff', 'word']);
  await run('texts', ['put', '["a", 2]', '{ open']);
  expect(await run('texts', ['scan'])).toBe('0xff\tword\n["a", 1]\t7\n["a", 2]\t{ open\n');
  for (const key of ['00000001', '000000ff']) await run('numbered', ['put', key, 'ff', '--hex']);
  expect(await run('numbered', ['scan', '--keys-only'], { isTty: true })).toBe('0x00000001\n0x000000ff\n');
  await run('numbered', ['delete', '0x00000001']);
  expect(await run('numbered', ['scan', '--hex'])).toBe('000000ff\tff\n');
});

test('a structured value is edited as get shows it, however the editor saves it', async () => {
  const user = { at: new Date(5), hash: Buffer.alloc(70, 1), bio: 'a long line of text\n'.repeat(9), isNew: true };
  await dated('users').put(['a'], user);
  const edited = (await run('users', ['get', '["a"]'])).replace('true', 'false').replaceAll('\n', '\r\n');
  const utf16 = () => Buffer.from(`\ufeff${edited}`, 'utf16le');
  for (const input of [edited, `\ufeff${edited}`, utf16(), utf16().swap16()]) {
    await dated('users').put(['a'], user);
    await run('users', ['put', '["a"]', '-'], { input });
    expect(await dated('users').get(['a'])).toEqual({ ...user, isNew: false });
  }
  await run('users', ['put', '["a"]', '-'], { ...refused, input: utf16().subarray(2) });
  expect(bench.terminal.errors).toContain('UTF-16');
  const shown = await run('users', ['scan'], { isTty: true });
  await run('user-copies', ['load', '-', '--keys', 'tuple', '--values', 'structured'], { input: shown });
  expect(await entriesOf(dated('user-copies'))).toEqual(await entriesOf(dated('users')));
});

test('JSON has tuples and dates for jq, and an edit is loaded or refused, never dropped', async () => {
  await dated('events').put(['acme', 7], { at: new Date(0), n: 1 });
  const document = { at: { $date: '1970-01-01T00:00:00.000Z' }, n: 1 };
  const typed = JSON.parse(await run('events', ['export', '-', '--typed']));
  expect(typed).toEqual({ key: ['acme', 7], document, structured: true });
  const plain = JSON.parse(await run('events', ['scan', '--json']));
  expect(plain).toMatchObject({ encoding: 'base64', tuple: ['acme', 7], document });
  expect(await run('events', ['txn'], { input: 'get ["acme", 7]', isTty: true })).toMatch(
    /^\["acme", 7\]\t\{ .*at: 1970-/,
  );
  const edited = (line: object) => ({ input: JSON.stringify({ ...line, document: { ...document, n: 2 } }) });
  await run('events', ['load', '-'], { ...refused, ...edited(plain) });
  await run('events', ['load', '-'], { ...refused, ...edited({ key: typed.key }) });
  await run('events', ['load', '-'], {
    ...refused,
    input: JSON.stringify({ ...typed, document: { $date: '2024-05-01 12:00' } }),
  });
  expect(bench.terminal.errors).toContain('a time with T and its zone');
  await run('events', ['load', '-'], edited({ ...typed, spelling: '{ "n": 1 }' }));
  expect(await dated('events').get(['acme', 7])).toEqual({ at: new Date(0), n: 2 });
});

test('load reads every export of JSON back unchanged', async () => {
  const bytes = fc.uint8Array({ minLength: 1 }).map((array) => Buffer.from(array));
  const text = fc.string({ unit: 'binary', minLength: 1 });
  const part = fc.oneof(text, bytes, fc.double({ noNaN: true }), fc.bigInt(), fc.boolean());
  const name = fc.oneof(text, fc.constantFrom('$date', '$object', 'key'));
  const kinds = { withBigInt: true, withDate: true, withMap: true, withSet: true, withTypedArray: true };
  const keys = { tuple: fc.array(part, { minLength: 1 }), text, bytes };
  const values = {
    structured: fc.anything({ ...kinds, key: name, maxDepth: 2 }),
    json: fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.dictionary(name, text, { maxKeys: 1 })),
    bytes: fc.oneof(
      bytes,
      text.map((one) => Buffer.from(`=${one}`)),
    ),
  };
  const ways = [
    ['export', '-', '--typed'],
    ['export', '-', '--typed', '--format', 'json'],
    ['scan', '--json'],
  ];
  const cases = [
    ['tuple', 'structured'],
    ['text', 'json'],
    ['tuple', 'json'],
    ['bytes', 'bytes'],
  ] as const;
  for (const [at, [keyKind, valueKind]] of cases.entries()) {
    const options = { keys: keyKind as 'text', values: valueKind as 'json' };
    const entries = await fc.sample(fc.tuple<[unknown, unknown]>(keys[keyKind], values[valueKind]), {
      seed: 105 + at,
      numRuns: 100,
    });
    await transactions.client
      .collection(`from${at}`, options)
      .batch(entries.map(([key, value]) => ({ type: 'put', key: key as string, value })));
    const original = await stored(`from${at}`);
    for (const [way, args] of ways.entries()) {
      const input = await run(`from${at}`, args);
      // The second load meets the kinds of the first.
      for (let round = 0; round < 2; round += 1) await run(`to${at}-${way}`, ['load', '-'], { input });
      expect(await stored(`to${at}-${way}`)).toEqual(original);
    }
  }
});

/** NDJSON as jq prints it. */
const pretty = (lines: string) => lines.replace(/^.+$/gm, (line) => JSON.stringify(JSON.parse(line), undefined, 2));
const stored = (of: string) => entriesOf(transactions.client.collection(of, { keys: 'bytes', values: 'bytes' }));

test.each([1, 3])('load reads %i records as jq prints them', async (count) => {
  for (let n = 0; n < count; n += 1) {
    await transactions.client.collection(`jq-json${count}`).put(`u${n}`, { name: '}{"', n });
    await transactions.client.collection(`jq-string${count}`).put(`u${n}`, 'hello');
    await dated(`jq-dated${count}`).put(['a', n], { at: new Date(n) });
  }
  for (const from of ['json', 'string', 'dated'].map((kind) => `jq-${kind}${count}`)) {
    for (const way of ['--json', '--typed']) {
      await run(`${from}${way}`, ['load', '-'], { input: pretty(await run(from, ['scan', way])) });
      expect(await stored(`${from}${way}`)).toEqual(await stored(from));
    }
  }
  const input = pretty(await run(`jq-json${count}`, ['export', '-', '--key', 'id', '--format', 'ndjson']));
  await run(`jq-documents${count}`, ['load', '-', '--key', 'id'], { input });
  expect(await run(`jq-documents${count}`, ['get', 'u0'])).toBe('{"id":"u0","name":"}{\\"","n":0}');
  expect(await stored(`jq-documents${count}`)).toHaveLength(count);
});

test.each([
  pretty('{"id":"a","text":"b"}\n{"id":"c","text":"d"}\n'),
  pretty('{"key":"a","document":{},"more":"b"}\n'),
  '{\n  "key": "a",\n  "value": "b",\n',
])('nothing is stored of the fields of %j', async (input) => {
  await run('no-fields', ['load', '-'], { ...refused, input });
  expect(await stored('no-fields')).toEqual([]);
});

test('an object that cannot be a record has a record in each member', async () => {
  await run('words', ['load', '-', '--values', 'text'], { input: pretty('{"key":"a","value":"b","word":"c"}') });
  expect(await run('words', ['scan'])).toBe('key\ta\nvalue\tb\nword\tc\n');
});

test('the empty key of a collection is taken back', async () => {
  const texts = transactions.client.collection('empty-text');
  for (const key of ['', 'a']) await texts.put(key, { n: 1 });
  const tuples = transactions.client.collection('empty-tuple', { keys: 'tuple' });
  for (const key of [[], ['a'], ['b']]) await tuples.put(key, { n: 1 });
  const blanks = transactions.client.collection('empty-value', { values: 'text' });
  for (const key of ['', ' ']) await blanks.put(key, '');
  const formats = ['csv', 'tsv', 'json', 'ndjson'].map((format) => ['export', '-', '--format', format]);
  for (const from of ['empty-text', 'empty-tuple', 'empty-value']) {
    for (const [way, args] of [...formats, ['scan'], ['scan', '--typed']].entries()) {
      const input = await run(from, args);
      for (let round = 0; round < 2; round += 1) await run(`${from}${way}`, ['load', '-'], { input });
      expect(await stored(`${from}${way}`), `${from}: ${args}`).toEqual(await stored(from));
    }
  }
  for (const format of ['csv', 'ndjson']) {
    const input = await run('empty-text', ['export', '-', '--key', 'id', '--format', format]);
    await run(`empty-${format}`, ['load', '-', '--key', 'id'], { input });
    expect(await run(`empty-${format}`, ['get', ''])).toBe('{"id":"","n":1}');
  }
  for (const [name, key] of [
    ['empty-text', ''],
    ['empty-tuple', ''],
    ['empty-tuple', '[]'],
  ] as const) {
    await run(name, ['put', key, '{"n":2}']);
    expect(await run(name, ['get', ''])).toBe('{"n":2}');
    await run(name, ['delete', key]);
    await run(name, ['get', key], { code: 1 });
  }
  expect([await texts.count(), await tuples.count()]).toEqual([1, 2]);
  await run('empty-text', ['load', '-'], { ...refused, input: 'key,value\n,{}\n' });
  await run('empty-text', ['load', '-', '--key', 'id'], { ...refused, input: 'id,n\n,1\n' });
});

test('times and whole numbers are compared as they are stored', async () => {
  const bills = dated('timed');
  for (const on of ['at', 'iso', 'big']) await bills.createIndex(on, { on });
  for (const [n, iso] of [
    '2024-05-01T12:00:00.000Z',
    '2024-06-01T00:00:00.000Z',
    '2024-06-03T08:00:00.000Z',
  ].entries()) {
    await bills.put([n], { at: new Date(iso), iso, big: BigInt(n) });
  }
  const count = async (line: string) => Number(await run('timed', ['count', ...line.split(' ')]));
  for (const path of ['at', 'iso']) {
    expect(await count(`--where ${path}<2024-06-01`)).toBe(1);
    expect(await count(`--by ${path} --gte 2024-06-01`)).toBe(2);
    expect(await count(`--by ${path} --gt 2024-06-01`)).toBe(1);
    expect(await count(`--by ${path} --gte ${Date.parse('2024-06-02')}`)).toBe(1);
    expect(await count(`--by ${path} --equals 2024-05-01T14:00+02:00`)).toBe(1);
  }
  expect([await count('--where big>1'), await count('--by big --gt 1')]).toEqual([1, 1]);
  expect(await count('--where at>5')).toBe(0);
});

test('conditions and totals, by keys and by an index', async () => {
  const orders = dated('orders');
  await orders.createIndex('status', { on: ['status', 'cents'] });
  await orders.put(['acme', 1], { status: 'open', cents: 100, at: new Date('2024-05-01T23:30Z') });
  await orders.put(['acme', 2], { status: 'paid', cents: 250, at: new Date('2024-05-02T10:00Z') });
  await orders.put(['zeta', 1], { status: 'paid', cents: 50, at: new Date('2024-06-01T10:00Z') });
  const output = (line: string, options?: RunOptions) => run('orders', line.split(' '), options);
  expect(await output('count')).toBe('3\n');
  expect(await output('count --prefix acme --where status=paid --json')).toBe('{"count":1}\n');
  expect(await output('count --where at>=2024-05-02 --where {cents:lt(100)}')).toBe('1\n');
  expect(await output('count --by status --equals paid --gt 50')).toBe('1\n');
  expect(await output('scan --where status=paid --reverse --limit 1 --keys-only --typed')).toBe('{"key":["zeta",1]}\n');
  expect(await output('scan --by status --equals paid --keys-only', { isTty: true })).toBe(
    '["zeta", 1]\n["acme", 2]\n',
  );
  expect(await output('index scan status --where cents<60 --keys-only --typed')).toBe('{"key":["zeta",1]}\n');
  expect(await output('aggregate --sum cents --group-by key:0 --prefix ["acme"]')).toBe(
    'key:0\tcount\tsum(cents)\nacme\t2\t350\n',
  );
  expect(await output('aggregate --group-by day:at --time-zone Europe/Berlin')).toBe(
    'day:at\tcount\n2024-05-02\t2\n2024-06-01\t1\n',
  );
  expect(JSON.parse(await output('aggregate --by status --equals paid --max at --max cents --json'))).toEqual({
    count: 2,
    max: { at: { $date: '2024-06-01T10:00:00.000Z' }, cents: 250 },
  });
  const keysOf = async (line: string) => (await output(`scan --keys-only --typed ${line}`)).match(/\[.*\]/g)?.join('');
  expect(await keysOf('--order-by status:desc --order-by cents')).toBe('["zeta",1]["acme",2]["acme",1]');
  expect(await keysOf('--by status --equals paid --order-by at --reverse --offset 1')).toBe('["acme",2]');
  expect(await keysOf('--order-by cents:desc --offset 1 --limit 1 --total')).toBe('["acme",1]');
  expect(bench.terminal.errors).toContain('total: 3\n');
  expect(await output('aggregate --group-by status --sum cents --order-by sum(cents):desc --limit 1')).toBe(
    'status\tcount\tsum(cents)\npaid\t2\t300\n',
  );
  expect(await bench.run('scan', '--order-by', 'a')).toBe(64);
  for (const slip of ['-cents', 'status,cents:desc', 'cents:dsc', 'key:0:desc'])
    await output(`scan --order-by ${slip}`, refused);
  expect(await keysOf('--order-by "-a,b:c" --order-by a.."b.c:d" --order-by "cents":desc --limit 1')).toBe(
    '["acme",2]',
  );
  await output('aggregate --limit 1', { code: 64 });
  await output('aggregate --group-by status --order-by cents', refused);
  for (const line of ['count --where status', 'count --gt 1', 'scan a --by status']) await output(line, { code: 64 });
  expect(await bench.run('scan', '--where', 'a=1')).toBe(64);
});

test('values of Temporal are shown, taken back, compared and exported', async () => {
  const shifts = (name: string) => transactions.client.collection(name, { values: 'structured' });
  const textOf = (day: number) =>
    `{ on: Temporal.PlainDate.from('2024-05-0${day}'), from: Temporal.PlainTime.from('0${day}:30:00'), pause: Temporal.Duration.from({ milliseconds: 1500 }) }`;
  await shifts('shifts').createIndex('on', { on: 'on' });
  for (const day of [1, 2]) await run('shifts', ['put', `day ${day}`, textOf(day), '--values', 'structured']);
  const keys = (...args: string[]) => run('shifts', ['scan', '--keys-only', ...args]);
  for (const where of [
    'on>2024-05-01',
    "from>=Temporal.PlainTime.from('02:00')",
    "{ on: Temporal.PlainDate.from('2024-05-02') }",
  ])
    expect(await keys('--where', where)).toBe('day 2\n');
  expect(await keys('--by', 'on', '--equals', '2024-05-02')).toBe('day 2\n');
  expect(await run('shifts', ['aggregate', '--max', 'from'])).toContain('02:30:00');
  for (const [name, flags] of Object.entries({ typedShifts: ['--typed'], storedShifts: [] })) {
    await run(name, ['load', '-'], { input: await run('shifts', ['export', '-', ...flags]) });
    const shown = await run(name, ['get', 'day 2'], { isTty: true });
    expect(shown.replaceAll(/\s+/g, ' ').trim()).toBe(textOf(2));
  }
});
