import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, expectTypeOf, onTestFinished, test, vi } from 'vitest';
import { type Collection, type Database, DuplicateError, open } from '../../src/index.ts';
import { FlotillaLevel } from '../../src/level.ts';

interface User {
  email?: string | null;
  team?: string;
  profile?: { joined: number | Date };
  tags?: string[];
}

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

async function keysOf<Key>(entries: AsyncIterable<{ readonly key: Key }>): Promise<Key[]> {
  const keys: Key[] = [];
  for await (const { key } of entries) keys.push(key);
  return keys;
}

/** A collection with two indexes, of which one was built over entries. */
async function crew(name: string): Promise<Collection<User>> {
  const users = db.collection<User>(name);
  await users.put('ada', { email: 'ada@x', team: 'red', profile: { joined: 10 } });
  await users.put('bob', { email: 'bob@x', team: 'red', profile: { joined: 9 } });
  await users.createIndex('email', { on: 'email', unique: true });
  await users.createIndex('byTeam', { on: ['team', 'profile.joined'] });
  await users.put('cy', { email: null, team: 'red', profile: { joined: 10 } });
  await users.put('dan', { team: 'redwood', profile: { joined: -1 } });
  await users.put('eve', { email: 'eve@x', team: 'blue' });
  return users;
}

test('looks up by fields, in the order of tuples, and leaves out values that lack the first', async () => {
  const users = await crew('lookups');
  const [email, byTeam] = [users.by('email'), users.by('byTeam')];
  expect(await email.getEntry('ada@x')).toEqual(await users.getEntry('ada'));
  expect([await email.get('ada'), await email.get('x'.repeat(9_000))]).toEqual([undefined, undefined]);
  expect((await byTeam.getEntry(['red', 10]))?.key).toBe('ada');
  expect([await email.count(), await byTeam.count('red'), await byTeam.count({ prefix: 'red' })]).toEqual([3, 3, 4]);
  for (const [range, keys] of [
    [{}, ['eve', 'bob', 'ada', 'cy', 'dan']],
    [{ prefix: ['red'], reverse: true, limit: 2 }, ['cy', 'ada']],
    [{ start: ['red', 10], end: 'redwood' }, ['ada', 'cy']],
    [{ after: ['red', 10] }, ['dan']],
    [{ after: ['red', 10, 'ada'] }, ['cy', 'dan']],
    [{ end: ['red', 10, 'cy'], reverse: true }, ['ada', 'bob', 'eve']],
  ] as const) {
    expect(await keysOf(byTeam.scan(range)), JSON.stringify(range)).toEqual(keys);
  }
  expect(await users.indexes()).toEqual([
    { name: 'email', on: ['email'], unique: true, state: 'ready' },
    { name: 'byTeam', on: ['team', 'profile.joined'], unique: false, state: 'ready' },
  ]);
  expect(await keysOf(users.scan())).toHaveLength(5);
  expect(await db.collections()).toEqual(['lookups']);
});

test('a field that is undefined selects nothing by mistake', async () => {
  const byTeam = (await crew('slips')).by('byTeam');
  const team = ({} as User).team as string;
  for (const call of [() => keysOf(byTeam.scan(team)), () => byTeam.count(team, {}), () => byTeam.get([team, 10])]) {
    await expect(call()).rejects.toMatchObject({
      code: 'invalidArgument',
      message: expect.stringMatching(/undefined/),
    });
  }
  expect(await keysOf(byTeam.scan())).toHaveLength(5);
});

test('a unique index refuses every kind of write, and lets two entries swap', async () => {
  const users = await crew('unique');
  const taken = { email: 'ada@x' };
  const level = new FlotillaLevel<string, User>(db, 'unique', { valueEncoding: 'json' });
  for (const write of [
    () => users.put('bob', taken),
    () => users.update('bob', () => taken),
    () => users.batch([{ type: 'put', key: 'bob', value: taken }]),
    () => db.transaction(async (tx) => tx.in(users).put('bob', taken)),
    () => db.bytes.transaction(async (tx) => tx.in(users).put('bob', taken)),
    () => level.put('bob', taken),
  ]) {
    await expect(write()).rejects.toMatchObject({
      ...{ code: 'duplicate', index: 'email', keys: ['ada', 'bob'] },
      message:
        "index 'email' of collection 'unique' is unique, and the keys 'ada' and 'bob' would have the same fields in it",
    });
  }
  const twice = ['x', 'y'].map((key) => ({ type: 'put', key, value: { email: 'new' } }) as const);
  await expect(users.batch(twice)).rejects.toBeInstanceOf(DuplicateError);
  await users.batch([
    { type: 'put', key: 'ada', value: { email: 'bob@x' } },
    { type: 'put', key: 'bob', value: taken },
  ]);
  expect(await keysOf(users.by('email').scan())).toEqual(['bob', 'ada', 'eve']);
  const racing = await Promise.allSettled(Array.from({ length: 20 }, (_, at) => users.put(`r${at}`, { email: 'one' })));
  expect(racing.flatMap((one) => (one.status === 'rejected' ? one.reason.code : []))).toEqual(
    Array(19).fill('duplicate'),
  );
  expect(await users.checkIndex('email')).toEqual({ entries: 6, indexed: 4, missing: 0, stray: 0, faults: [] });
});

test('single writes keep their meaning beside indexes', async () => {
  const users = await crew('singles');
  const version = await users.put('ada', { email: 'a' }, { ttlMs: 1e6 });
  const { expiresAt } = (await users.getEntry('ada')) ?? {};
  await expect(users.delete('ada', { ifVersion: null })).rejects.toMatchObject({ entry: { version } });
  await Promise.all(Array.from({ length: 10 }, () => users.update('ada', (old) => ({ email: `${old?.email}a` }))));
  expect(await users.by('email').getEntry('a'.repeat(11))).toMatchObject({ key: 'ada', expiresAt });
  // @ts-expect-error: a user is no number
  await Promise.all(Array.from({ length: 10 }, () => users.increment('visits')));
  expect(await users.get('visits')).toBe(10);
  // @ts-expect-error: a user is no number
  await expect(users.increment('ada')).rejects.toMatchObject({ code: 'invalidArgument' });
  expect([await users.touch('bob', 1e6), await users.touch('nobody', 1e6)]).toEqual([true, false]);
  await users.put('eve', { email: 'eve@x' }, { expiresAt: Date.now() - 1 });
  expect([await users.by('email').get('eve@x'), await users.by('email').count()]).toEqual([undefined, 2]);
  await users.put('heir', { email: 'eve@x' });
  expect((await users.checkIndex('email')).faults).toEqual([]);
  expect(await users.clear()).toBe(6);
  expect([await users.by('email').count(), await users.by('byTeam').count()]).toEqual([0, 0]);
});

test('a transaction sees its own writes, and a snapshot sees none that came later', async () => {
  const users = await crew('views');
  const snapshot = await db.snapshot();
  await db.transaction(async (tx) => {
    tx.in(users).delete('ada');
    tx.in(users).put('al', { email: 'ada@x', team: 'red', profile: { joined: 9.5 } });
    tx.in(users).put('zed', { team: 'z', profile: { joined: 0 } });
    expect((await tx.in(users).by('email').getEntry('ada@x'))?.key).toBe('al');
    expect(await keysOf(tx.in(users).by('byTeam').scan())).toEqual(['eve', 'bob', 'al', 'cy', 'dan', 'zed']);
    expect(await keysOf(tx.in(users).by('byTeam').scan({ reverse: true, limit: 2 }))).toEqual(['zed', 'dan']);
    expect(await tx.in(users).by('byTeam').count('red')).toBe(3);
  });
  expect((await snapshot.in(users).by('email').getEntry('ada@x'))?.key).toBe('ada');
  await using serializable = await db.begin({ isolation: 'serializable' });
  expect(await serializable.in(users).by('byTeam').count('green')).toBe(0);
  serializable.in(users).put('first', { team: 'green', profile: { joined: 1 } });
  await users.put('rival', { team: 'green', profile: { joined: 2 } });
  await expect(serializable.commit()).rejects.toMatchObject({ code: 'conflict' });
});

test.each([false, true])(
  'lookups among many own writes agree with those after the commit (unique: %s)',
  async (unique) => {
    const rows = db.collection<{ n: number }>(`own ${unique}`);
    const nOf = (at: number) => (unique ? at : at % 7);
    await rows.batch(
      Array.from({ length: 100 }, (_, at) => ({ type: 'put', key: `k${at}`, value: { n: nOf(2 * at) } })),
    );
    await rows.createIndex('n', { on: 'n', unique });
    const ranges = [{}, { start: 3, end: 150 }, { after: 2, limit: 40 }, { prefix: [5] }, { end: 5, limit: 3 }];
    const all = ranges.flatMap((range) => [range, { ...range, reverse: true }]);
    const parse = vi.spyOn(JSON, 'parse');
    onTestFinished(() => parse.mockRestore());
    const inside = await db.transaction(async (tx) => {
      for (let at = 0; at < 300; at += 1) {
        tx.in(rows).put(at % 3 === 0 ? `k${at / 3}` : `k${at % 50}\0${at}`, { n: nOf(2 * at + 1) });
        if (at % 10 === 9) tx.in(rows).delete(`k${at % 100}`);
        await tx.in(rows).by('n').get(-1);
      }
      // Each lookup reads the catalog, and each write is decoded once.
      expect(parse.mock.calls.length).toBeLessThan(1_500);
      return Promise.all(all.map((range) => keysOf(tx.in(rows).by('n').scan(range))));
    });
    expect(inside[0]?.length).toBeGreaterThan(250);
    expect(inside).toEqual(await Promise.all(all.map((range) => keysOf(rows.by('n').scan(range)))));
  },
);

test('an index exists by the first report of its progress', async () => {
  const rows = db.collection<{ n: number }>('early');
  await rows.put('a', { n: 1 });
  const lookups: Promise<unknown>[] = [];
  const onProgress = () => lookups.push(rows.indexes());
  await rows.createIndex('n', { on: 'n', onProgress });
  expect(await lookups[0]).toMatchObject([{ name: 'n' }]);
});

test('a build reports progress, and one that meets a duplicate names both keys and leaves no index', async () => {
  const rows = db.collection<{ n: number; at: Date }, [string, number]>('build', {
    values: 'structured',
    keys: 'tuple',
  });
  const value = (n: number) => ({ n: n % 599, at: new Date(-n) });
  await rows.batch(Array.from({ length: 600 }, (_, n) => ({ type: 'put', key: ['r', n], value: value(n) })));
  const done: string[] = [];
  const building = rows.createIndex('at', { on: 'at', onProgress: (now) => done.push(`${now.done}/${now.total}`) });
  await Promise.all([building, rows.createIndex('at', { on: ['at'] })]);
  expect([done[0], done.at(-1)]).toEqual(['0/600', '600/600']);
  expect(await keysOf(rows.by('at').scan({ start: new Date(-1) }))).toEqual([
    ['r', 1],
    ['r', 0],
  ]);
  expect(await keysOf(rows.by('at').scan())).toHaveLength(600);
  await expect(rows.createIndex('n', { on: 'n', unique: true })).rejects.toMatchObject({
    code: 'duplicate',
    keys: [
      ['r', 0],
      ['r', 599],
    ],
  });
  await rows.put(['s', 1], value(1));
  expect([await rows.dropIndex('n'), await rows.dropIndex('at'), await rows.indexes()]).toEqual([false, true, []]);
});

test('wrong arguments are refused by name', async () => {
  const users = await crew('wrong');
  const coded = db.collection('wrong', { values: { encode: String, decode: String } });
  for (const [call, message] of [
    [() => users.createIndex('email', { on: 'team' }), 'exists as { on: ["email"], unique: true }; drop it first'],
    [() => users.createIndex('', { on: 'team' }), "an index's name has 1 to 128 characters"],
    [() => users.createIndex('x', { on: [] }), 'on: expected a path'],
    [() => users.createIndex('x', undefined as never), 'on: expected a path'],
    [() => users.createIndex('x', { on: 'team', uniq: true } as never), "unknown option 'uniq'"],
    [() => coded.createIndex('x', { on: 'team' }), 'an index needs JSON or structured values'],
    [() => users.by('mail').get('a'), "has no index 'mail'; it has 'email', 'byTeam'"],
    [() => users.by('byTeam').get('red'), "has the fields [ 'team', 'profile.joined' ], got 'red'"],
    [() => users.by('email').get(undefined as never), 'get: expected a string'],
    [() => users.by('email').count(['a', 'b']), "has only the fields [ 'email' ]"],
    [
      () => users.put('long', { email: 'x'.repeat(9_000) }),
      "key 'long' of collection 'wrong': its fields and key take",
    ],
  ] as const) {
    await expect(call()).rejects.toMatchObject({ code: 'invalidArgument', message: expect.stringContaining(message) });
  }
});

test('the paths of an index are typed', () => {
  const users = db.collection<User>('typed');
  type Path = Extract<Parameters<typeof users.createIndex>[1]['on'], string>;
  expectTypeOf<Path>().toEqualTypeOf<'email' | 'team' | 'profile.joined' | `tags.${number}`>();
  expectTypeOf(users).toExtend<Collection<User>>();
  expectTypeOf(users.by('email').get).returns.resolves.toEqualTypeOf<User | undefined>();
});

const writtenAlike = ['a\ud800', 'a\ud801', 'a\udc00', 'a\ufffd'];

test.each([true, false])('halves of surrogate pairs are equal only to themselves, with unique: %s', async (unique) => {
  const users = db.collection<User>(`halves-${unique}`);
  for (const [at, email] of writtenAlike.slice(0, 2).entries()) await users.put(`u${at}`, { email });
  await users.createIndex('email', { on: 'email', unique });
  await users.batch([2, 3].map((at) => ({ type: 'put', key: `u${at}`, value: { email: writtenAlike[at]! } })));
  const index = users.by('email');
  for (const [at, email] of writtenAlike.entries()) {
    const found = [(await index.getEntry(email))?.key, await keysOf(index.scan(email)), await index.count(email)];
    expect(found).toEqual([`u${at}`, [`u${at}`], 1]);
  }
  const paged: string[] = [];
  for (let page = await keysOf(index.scan({ limit: 1 })); page[0] !== undefined && paged.length < 9;) {
    paged.push(page[0]);
    page = await keysOf(index.scan({ after: [(await users.get(page[0]))!.email!, page[0]], limit: 1 }));
  }
  expect(paged.sort()).toEqual(['u0', 'u1', 'u2', 'u3']);
  expect(await users.checkIndex('email')).toMatchObject({ indexed: 4, missing: 0, stray: 0 });
  await users.clear();
  expect(await index.count()).toBe(0);
});

test('a unique index follows a model through transactions on fields that its keys write alike', async () => {
  const users = db.collection<User>('halves-model');
  await users.createIndex('email', { on: 'email', unique: true });
  const write = fc.tuple(fc.constantFrom('a', 'b', 'c', 'd'), fc.constantFrom(undefined, ...writtenAlike));
  let model = new Map<string, string | undefined>();
  for (const writes of await fc.sample(fc.array(write, { minLength: 1, maxLength: 3 }), { seed: 1, numRuns: 120 })) {
    const next = new Map([...model, ...writes]);
    const emails = [...next.values()].filter((email) => email !== undefined);
    const batch = users.batch(writes.map(([key, email]) => ({ type: 'put', key, value: { email: email ?? null } })));
    const code = await batch.then(
      () => 'written',
      (error) => error.code,
    );
    expect(code).toBe(new Set(emails).size === emails.length ? 'written' : 'duplicate');
    if (code === 'written') model = next;
    expect(await users.checkIndex('email')).toMatchObject({ missing: 0, stray: 0 });
  }
});

class OwnerId {
  readonly #id = 'red';

  toString(): string {
    return this.#id;
  }
}

test.for([
  ['a promise, which has to be awaited', Promise.resolve('red')],
  ['an instance of URL', new URL('https://example.org/red')],
  ['an instance of OwnerId', new OwnerId()],
  ['an instance of Set', new Set(['red'])],
] as const)('%s is no range, and selects nothing', async ([kind, mistake]) => {
  const users = await crew(`mistaken-${mistake.constructor.name}`);
  const range = mistake as never;
  const before = await users.count();
  const calls = [
    () => keysOf(users.by('email').scan(range)),
    () => users.by('email').count(range),
    () => keysOf(users.scan(range)),
    () => users.keys(range).next(),
    () => users.count(range),
    () => users.clear(range),
    () => users.watch(range).next(),
    () => db.transaction((tx) => keysOf(tx.in(users).scan(range))),
    () => db.transaction((tx) => keysOf(tx.scan(range))),
    () => keysOf(db.scan(range)),
    () => db.queue('mistaken').failed(range),
  ];
  for (const call of calls)
    await expect(call(), String(call)).rejects.toThrow(`a range such as { prefix }, got ${kind}`);
  expect(await users.count()).toBe(before);
});

test('a field in an array cannot widen a lookup, and an instance with a bound is no range', async () => {
  const users = await crew('narrow');
  for (const field of [{}, [], null, undefined, { prefix: '' }])
    await expect(users.by('email').count([field as never])).rejects.toMatchObject({ code: 'invalidArgument' });
  class From {
    get prefix(): string {
      return 'ada';
    }
  }
  await expect(keysOf(users.by('email').scan(new From()))).rejects.toThrow('an instance of From; write a plain object');
});

test('a value without fields is refused by a build, and by every write beside an index', async () => {
  const [users, texts] = [db.collection('no-fields'), db.collection('no-fields', { values: 'text' })];
  const refusal = { code: 'invalidArgument', message: expect.stringContaining('neither JSON nor structured') };
  const text = "{ email: 'ada@x' }";
  await texts.put('a', text);
  await expect(users.createIndex('email', { on: 'email' })).rejects.toMatchObject(refusal);
  await texts.put('a', '{"email":"ada@x"}');
  await users.createIndex('email', { on: 'email' });
  for (const write of [
    () => texts.put('b', text),
    () => texts.update('a', () => text),
    () => texts.batch([{ type: 'put', key: 'b', value: '' }]),
    () => db.transaction(async (tx) => tx.in(texts).put('b', text)),
    () => db.collection('no-fields', { values: 'bytes' }).put('b', Uint8Array.of(0xff)),
  ])
    await expect(write()).rejects.toMatchObject(refusal);
  expect(await users.getMany(['a', 'b'])).toEqual([{ email: 'ada@x' }, undefined]);
});

test.each<[object, unknown, string | undefined]>([
  [{ on: 'id', unique: true }, { oid: 1 }, "cannot compare an object, NaN or a Temporal.Duration in the field 'id'"],
  [{ on: ['team', 'id'], unique: true }, Number.NaN, 'is unique'],
  [{ on: { path: 'id', each: true }, unique: true }, [1, Number.NaN], 'is unique'],
  [{ on: { path: 'id', each: true }, unique: true }, [], undefined],
  [{ on: 'id', unique: true, where: { team: 'blue' } }, { oid: 1 }, undefined],
  [{ on: 'id.oid', unique: true }, { oid: 1 }, undefined],
  [{ on: 'id' }, { oid: 1 }, undefined],
  [{ on: ['team', 'id'] }, Temporal.Duration.from('PT1H'), "cannot sort a Temporal.Duration in the field 'id'"],
])('a field without an order is refused where the index would have to compare it: %j %j', async (options, id, text) => {
  const users = db.collection(`no order ${JSON.stringify([options, id])}`, { values: 'structured' });
  const user = { team: 'red', id };
  const refusal = { code: 'invalidArgument', message: expect.stringContaining(text ?? '') };
  const check = async (call: Promise<unknown>) => (text ? expect(call).rejects.toMatchObject(refusal) : call);
  await users.put('a', user);
  await check(users.createIndex('built', options as never));
  await users.put('a', {});
  await users.createIndex('kept', options as never);
  await check(users.put('a', user));
  await check(users.patch('a', { set: user }));
  await check(db.transaction(async (tx) => tx.in(users).patch('a', { set: user })));
  await check(users.batch([{ type: 'put', key: 'a', value: user }]));
  expect(await users.get('a')).toEqual(text ? {} : user);
});
