// The console's routes of data and queues over a real store in memory, with the grants that `flotilla role grant` makes.
import { type ConsoleCluster, createConsole } from '@flotilla/console';
import { coordinatorOver, createCoordinationMachine, openLocalNode } from '@flotilla/coordination';
import { collectionPrefix } from '@flotilla/region';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { type Grant, Rights } from '@flotilla/security';
import { createLocalStore } from '@flotilla/server/local-store';
import { createTransactionClient } from '@flotilla/transaction';
import { openTransactionStore } from '@flotilla/transaction/store';
import Fastify from 'fastify';
import { afterAll, beforeEach, expect, test } from 'vitest';
import { grantedEntriesOf } from '../../src/account/collection-grant.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const node = await openLocalNode({ runtime, dataDirectory: undefined, machines: [createCoordinationMachine()] });
const { kvEngine, schedulerClient, store } = node;
const transactions = openTransactionStore({ store, kvEngine, schedulerClient, runtime });
const parts = { schedulerClient, runtime, localStore: createLocalStore(store, undefined, transactions) };
const db = createTransactionClient(parts);
const coordinator = coordinatorOver(parts);
const cluster = parts as unknown as ConsoleCluster;
const pages = createConsole({ cluster: () => cluster, hostNames: [], isEditable: true, runtime });
const app = Fastify();
let rights: Rights;
pages.addRoutes(app, (_request, demand) => (rights.allow(demand) ? undefined : 'not granted'));

beforeEach(() => {
  rights = new Rights([{ type: 'admin' }]);
});
afterAll(async () => {
  for (const part of [pages, coordinator, db, transactions, node]) await part.close();
});

const base64 = (text: string | Uint8Array): string => Buffer.from(text).toString('base64');
const headers = { host: '127.0.0.1', 'x-flotilla-console': '1' };

async function get(path: string, query: Record<string, string | string[]> = {}) {
  const answer = await app.inject({ url: `/api/data${path}`, query, headers });
  return { status: answer.statusCode, ...answer.json() };
}

async function post(change: 'check' | 'put' | 'delete' | 'field', payload: object) {
  const answer = await app.inject({ method: 'POST', url: `/api/data/${change}`, payload, headers });
  return { status: answer.statusCode, ...answer.json() };
}

function grant(access: 'read' | 'write', name: string, prefix?: string): Grant {
  const { key, rangeEnd } = grantedEntriesOf(name, prefix === undefined ? {} : { prefix });
  return { type: 'keys', area: 'collections', access, start: key, end: rangeEnd };
}

test('lists a collection page by page, with versions and expiry', async () => {
  const logs = db.collection('logs');
  const keys = Array.from({ length: 101 }, (_, at) => `day/${1_000 + at}`);
  const version = await logs.batch([...keys, 'week/1'].map((key) => ({ type: 'put', key, value: 1, ttlMs: 3e6 })));
  const first = await get('', { in: 'logs', prefix: base64('day/') });
  const expiresAtMs = (await logs.getEntry('day/1000'))?.expiresAt?.getTime();
  expect(first.pairs[0]).toEqual({ key: base64('day/1000'), value: base64('1'), valueBytes: 1, version, expiresAtMs });
  expect([first.pairs.length, first.hasMore]).toEqual([100, true]);
  const second = await get('', { in: 'logs', prefix: base64('day/'), after: first.pairs.at(-1).key });
  expect(second).toMatchObject({ pairs: [{ key: base64('day/1100') }], hasMore: false });
});

test('lists the indexes of a collection and looks up by them, for those who may read all of it', async () => {
  const crew = db.collection('crew');
  await crew.batch(
    Array.from({ length: 102 }, (_, age) => ({ type: 'put', key: `k${age}`, value: { ship: 'Fram', age } })),
  );
  await crew.createIndex('age', { on: ['ship', 'age'], unique: true });
  const lookUp = (fields: string[], more = {}) =>
    get('', { in: 'crew', index: 'age', fields: JSON.stringify(fields), ...more });
  expect(await get('/indexes', { in: 'crew' })).toMatchObject({ indexes: [{ name: 'age', on: ['ship', 'age'] }] });
  expect(await lookUp(['Fram', '7'])).toMatchObject({ pairs: [{ key: base64('k7') }] });
  const { last, pairs } = await lookUp(['Fr']);
  expect(pairs.at(-1).key).toBe(base64('k99'));
  await crew.batch(['k0', 'k99'].map((key) => ({ type: 'delete', key })));
  expect(await lookUp(['Fr'], { last: JSON.stringify(last), after: pairs.at(-1).key })).toMatchObject({
    pairs: [{ key: base64('k100') }, { key: base64('k101') }],
    hasMore: false,
  });
  const twin = { in: 'crew', key: base64('twin'), value: base64('{"ship":"Fram","age":7}'), ifVersion: null };
  expect(await post('put', twin)).toMatchObject({ status: 409, error: expect.stringContaining("index 'age'") });
  rights = new Rights([grant('read', 'crew', 'k1')]);
  expect(await lookUp([], { prefix: base64('k1') })).toMatchObject({ status: 403 });
  expect(await get('/indexes', { in: 'crew' })).toEqual({ status: 200, indexes: [] });
  await crew.clear();
});

test('describes the other kinds of index, and pages by them', async () => {
  const notes = db.collection('notes');
  await notes.batch(
    Array.from({ length: 103 }, (_, at) => ({
      type: 'put',
      key: `k${at}`,
      value: { tags: at === 0 ? [] : [at, -at] },
    })),
  );
  await notes.createIndex('tags', { on: { path: 'tags', each: true, nulls: true }, where: { id: null } });
  expect(await get('/indexes', { in: 'notes' })).toMatchObject({
    indexes: [{ text: 'tags (each, nulls) where id = null' }],
  });
  const lookUp = (fields: string[], last: string[] = []) =>
    get('', { in: 'notes', index: 'tags', fields: JSON.stringify(fields), last: JSON.stringify(last) });
  expect(await lookUp(['null'])).toMatchObject({ pairs: [{ key: base64('k0') }] });
  const pairs = ['k3', 'k2', 'k1'].map((key) => ({ key: base64(key) }));
  expect(await lookUp([], (await lookUp([])).last)).toMatchObject({ pairs, hasMore: false });
  await notes.clear();
});

test('of two changes of a raw key from the same value, one is refused', async () => {
  const put = (value: string) => post('put', { key: base64('raced'), value: base64(value), before: null });
  expect((await Promise.all([put('1'), put('2')])).map(({ status }) => status).sort()).toEqual([200, 409]);
});

test('changes a key only in the version that was shown, and keeps its expiry unless told otherwise', async () => {
  const carts = db.collection('carts');
  const key = { in: 'carts', key: base64('a') };
  const put = (value: string, fields: object) => post('put', { ...key, value: base64(value), ...fields });
  expect(await put('1', { ifVersion: null, ttlMs: 3e6 })).toEqual({ status: 200 });
  const shown = await get('/value', key);
  expect(await put('2', { ifVersion: null })).toMatchObject({
    status: 409,
    error: expect.stringContaining('exists already'),
  });
  expect(await put('3', { ifVersion: shown.version })).toEqual({ status: 200 });
  const stale = { ifVersion: shown.version };
  for (const late of [put('4', stale), put('4', { ...stale, ttlMs: null }), post('delete', { ...key, ...stale })]) {
    expect(await late).toEqual({ status: 409, error: 'the key was changed meanwhile; look at it again' });
  }
  const kept = await carts.getEntry('a');
  expect([kept?.value, kept?.expiresAt?.getTime()]).toEqual([3, shown.expiresAtMs]);
  expect(await put('5', { ifVersion: kept?.version, ttlMs: -1 })).toMatchObject({ status: 400 });
  await put('5', { ifVersion: kept?.version, ttlMs: null });
  const lasting = await carts.getEntry('a');
  expect([lasting?.value, lasting?.expiresAt]).toEqual([5, undefined]);
  await post('delete', { ...key, ifVersion: lasting?.version });
  expect(await get('/value', key)).toEqual({ status: 200, value: null });
});

test('shows and takes tuples', async () => {
  await db.collection('scores', { keys: 'tuple' }).put(['a", b]', -1.5, -12n, true, Uint8Array.of(0, 255)], 1);
  const tuple = String.raw`["a\", b]", -1.5, -12n, true, 0x00ff]`;
  const prefix = (await get('/tuple', { text: String.raw`"a\", b]", -1.5` })).key;
  const { pairs } = await get('', { in: 'scores', prefix });
  expect(pairs).toMatchObject([{ tuple, key: (await get('/tuple', { text: tuple })).key }]);
  for (const text of ['[1, user]', '[1, null]', '[1, "a]', '[1, 2 3]']) {
    expect(await get('/tuple', { text })).toMatchObject({
      status: 400,
      error: expect.stringMatching(/expected|key\[1\]|part/),
    });
  }
  expect(await get('/tuple', { text: 'acme' })).toEqual(await get('/tuple', { text: '["acme"]' }));
});

test('filters, counts and pages in both orders, by key and by an index', async () => {
  const posts = db.collection('posts', { keys: 'tuple' });
  const entries = ['a', 'b', 'c'].flatMap((team) => Array.from({ length: 210 }, (_, seq) => ({ team, seq })));
  await posts.batch(
    entries.map(({ team, seq }) => ({ type: 'put', key: [team, seq], value: { team, seq, odd: seq % 2 === 1 } })),
  );
  await posts.createIndex('team', { on: ['team', 'seq'] });
  expect(await get('/kinds', { in: 'posts' })).toEqual({
    status: 200,
    keys: 'tuple',
    values: 'json',
    fields: ['team', 'seq', 'odd'],
  });
  const prefix = (await get('/tuple', { text: '["b"]' })).key;
  const rising = Array.from({ length: 103 }, (_, at) => `["b", ${5 + 2 * at}]`);
  const where = JSON.stringify(['odd=true', 'seq>3']);
  for (const range of [{ prefix }, { index: 'team', fields: '["b"]' }]) {
    expect(await get('/count', { in: 'posts', where, ...range })).toEqual({ status: 200, count: 103 });
    for (const reverse of ['false', 'true']) {
      const query = { in: 'posts', where, reverse, ...range };
      const first = await get('', query);
      const second = await get('', { ...query, after: first.pairs.at(-1).key, last: JSON.stringify(first.last ?? []) });
      const tuples = [...first.pairs, ...second.pairs].map(({ tuple }) => tuple);
      expect([tuples, second.hasMore]).toEqual([reverse === 'true' ? rising.toReversed() : rising, false]);
    }
    for (const order of [{ orderBy: '["odd", "seq:desc"]' }, { column: 'seq', reverse: 'true' }]) {
      const query = { in: 'posts', where, total: 'true', ...range, ...order };
      const first = await get('', { ...query, offset: '1' });
      const second = await get('', { ...query, last: JSON.stringify(first.last) });
      expect([...first.pairs, ...second.pairs].map(({ tuple }) => tuple)).toEqual(rising.toReversed().slice(1));
      expect([first.total, first.hasMore, second.total, second.hasMore]).toEqual([103, true, 103, false]);
    }
  }
  expect(await get('/count', { in: 'posts', index: 'team' })).toMatchObject({ count: 630 });
  expect(await get('', { in: 'posts', where: '["seq"]' })).toMatchObject({ status: 400 });
  expect(await get('', { where })).toMatchObject({ status: 400 });

  rights = new Rights([grant('read', 'posts', 'x')]);
  expect(await get('/kinds', { in: 'posts' })).toEqual({ status: 200 });
  expect(await get('/count', { in: 'posts', prefix: base64('x') })).toMatchObject({ count: 0 });
  for (const range of [{}, { prefix: base64('x'), index: 'team' }]) {
    expect(await get('/count', { in: 'posts', ...range })).toMatchObject({ status: 403 });
  }
  await posts.clear();
});

test('changes one field, keeps what others have changed, and refuses if that is the same field', async () => {
  const users = db.collection<object>('users', { values: 'structured' });
  await users.put('ada', { seen: new Date(0), visits: 1n }, { ttlMs: 3e6 });
  const key = { in: 'users', key: base64('ada') };
  const { expiresAtMs, fields } = await get('/value', key);
  await users.update('ada', (user) => ({ ...user, visits: 2n }));
  const change = { ...key, name: 'seen', before: fields[0], field: { type: 'date', text: '2024-05-01' } };
  rights = new Rights([grant('read', 'users')]);
  expect(await post('field', change)).toMatchObject({ status: 403 });
  rights = new Rights([grant('read', 'users', 'a'), grant('write', 'users', 'a')]);
  expect(await post('field', change)).toMatchObject({ status: 200, pair: { expiresAtMs } });
  expect(await post('field', { ...change, field: null })).toMatchObject({ status: 409 });
  expect(await users.get('ada')).toEqual({ seen: new Date('2024-05-01'), visits: 2n });
  await users.delete('ada');
  expect(await post('field', { ...change, before: null })).toMatchObject({ status: 409 });
  expect(await users.get('ada')).toBeUndefined();
});

test('refuses a write that programs could not read, unless it is forced', async () => {
  const seats = db.collection('seats', { keys: 'tuple' });
  await seats.put(['a', 1], { row: 1 });
  const fitting = { in: 'seats', key: (await get('/tuple', { text: '["a", 2]' })).key, ifVersion: null };
  for (const [misfit, cause] of [
    [{ key: base64('["a", 2]'), value: base64('{}') }, 'keys are tuples'],
    [{ value: base64('{row:2}') }, 'no JSON'],
    [{ structured: '{ row: 2n }' }, 'is structured'],
  ] as const) {
    const error = expect.stringMatching(`${cause}.*"force": true`);
    expect(await post('put', { ...fitting, ...misfit })).toEqual({ status: 422, error });
  }
  expect(await post('put', { ...fitting, structured: '{ row: ', force: true })).toMatchObject({ status: 400 });
  expect(await seats.count()).toBe(1);
  expect(await post('put', { ...fitting, structured: '{ row: 2n }', force: true })).toEqual({ status: 200 });
  expect(await db.collection('seats', { keys: 'tuple', values: 'structured' }).get(['a', 2])).toEqual({ row: 2n });
  await seats.clear();
});

test('tells how a new key would be stored, and refuses one of another shape than the others', async () => {
  const bills = db.collection('bills', { keys: 'tuple' });
  for (const key of [['acme', 1], ['acme', 2], ['acme', 3], ['stray']]) await bills.put(key, {});
  await db.collection('names').put('ada', {});
  const entry = async (text: string) => {
    return { in: 'bills', key: (await get('/tuple', { text })).key, value: base64('{}'), ifVersion: null };
  };
  const fitting = await entry('"acme", 9004');
  expect(await post('check', fitting)).toEqual({ status: 200, tuple: '["acme", 9004]', shape: '[text, number]' });
  for (const [misfit, cause] of [
    [await entry('acme-9004'), 'the shape [text, number], and this key has the shape [text]'],
    [await entry('["acme", "9005"]'), 'this key has the shape [text, text]'],
    [await entry('["acme", 9005n]'), 'this key has the shape [text, bigint]'],
    [{ ...fitting, in: 'names', key: base64('["acme", 1]') }, 'only looks like a tuple'],
  ] as const) {
    expect(await post('check', misfit)).toMatchObject({ status: 200, misfit: expect.stringContaining(cause) });
    expect(await post('put', misfit)).toMatchObject({ status: 422, error: expect.stringContaining(cause) });
  }
  expect((await post('check', await entry('stray'))).misfit).toBeUndefined();
  expect(await post('check', { ...fitting, value: undefined, structured: '{ a: ' })).toMatchObject({ status: 400 });
  expect(await bills.count()).toBe(4);
  rights = new Rights([grant('read', 'bills')]);
  expect(await post('check', fitting)).toMatchObject({ status: 403 });
  await Promise.all([bills.clear(), db.collection('names').clear()]);
});

test('looks up fields as the table shows them, and says why nothing is found', async () => {
  const sites = db.collection('sites', { keys: 'tuple', values: 'structured' });
  for (const at of [1, 2])
    await sites.put([`${at}`], { zip: `${at}0115`, since: new Date(at), owner: { name: 'ada' } });
  await sites.createIndex('zip', { on: ['zip', 'since'] });
  await sites.createIndex('part', { on: { keyPart: 0 } });
  const lookUp = (index: string, ...fields: string[]) =>
    get('', { in: 'sites', index, fields: JSON.stringify(fields) });
  for (const found of [
    lookUp('zip', '20115'),
    lookUp('zip', '20115', new Date(2).toISOString()),
    lookUp('part', '2'),
  ]) {
    expect(await found).toMatchObject({ pairs: [{ tuple: '["2"]' }] });
  }
  expect((await lookUp('zip', '20115', '2')).warning).toContain('such as 1970-01-01T00:00:00.001Z in since, and');
  const warningOf = async (where: string) => (await get('', { in: 'sites', where: JSON.stringify([where]) })).warning;
  expect(await warningOf('owner.nmae=ada')).toContain("the field 'owner.nmae'. Did you mean 'owner.name'?");
  expect(await warningOf('sinse!=1')).toContain("Did you mean 'since'?");
  expect(await warningOf('colour=red')).toBe("None of the first and last entries has the field 'colour'.");
  for (const where of ['deletedAt=null', 'owner.name=bob']) expect(await warningOf(where)).toBeUndefined();
  await sites.clear();
});

test('pages forwards and backwards by cursors, and a cursor does not widen the prefix', async () => {
  const keys = Array.from({ length: 250 }, (_, at) => `page/${1_000 + at}`);
  const all = ['other', ...keys, 'rest'];
  await db.collection('steps').batch(all.map((key) => ({ type: 'put', key, value: 1 })));
  for (const key of all) await post('put', { key: base64(key), value: '', before: null });
  const prefix = base64('page/');
  for (const query of [{ prefix }, { prefix, in: 'steps' }, { prefix, in: 'steps', reverse: 'true' }]) {
    const forwards = [await get('', query)];
    while (forwards.at(-1).hasMore) forwards.push(await get('', { ...query, cursor: forwards.at(-1).next }));
    const listed = forwards.flatMap(({ pairs }) => pairs.map(({ key }: { key: string }) => atob(key)));
    expect(listed).toEqual('reverse' in query ? keys.toReversed() : keys);
    const backwards = [forwards.at(-1)];
    while (backwards[0].previous) backwards.unshift(await get('', { ...query, cursor: backwards[0].previous }));
    expect(backwards.map(({ pairs }) => pairs)).toEqual(forwards.map(({ pairs }) => pairs));
  }
  for (const [side, place, count] of [
    ['after', 'a', 100],
    ['after', 'q', 0],
    ['before', 'p', 0],
    ['before', '', 0],
    ['before', 'z', 100],
  ] as const) {
    const { pairs } = await get('', { prefix, cursor: `${side}.${Buffer.from(place).toString('base64url')}` });
    expect(pairs.map(({ key }: { key: string }) => atob(key).slice(0, 5))).toEqual(Array(count).fill('page/'));
  }
  await db.collection('steps').clear();
});

test('finds far pages of a large collection, in the order of keys and of a column', async () => {
  const [events, total] = [db.collection('events'), 50_250];
  const keys = Array.from({ length: total }, (_, at) => String(100_000 + at));
  for (let from = 0; from < total; from += 5_000) {
    await events.batch(keys.slice(from, from + 5_000).map((key) => ({ type: 'put', key, value: { rank: -key } })));
  }
  for (const [order, sorted] of [
    [{}, keys],
    [{ column: 'rank' }, keys.toReversed()],
  ] as const) {
    for (const offset of [100, 50_100, 50_200, 50_300]) {
      const page = await get('', { in: 'events', offset: String(offset), total: 'true', ...order });
      expect(page.pairs.map(({ key }: { key: string }) => atob(key))).toEqual(sorted.slice(offset, offset + 100));
      expect(page).toMatchObject({ total, hasMore: offset + 100 < total, isNumbered: true });
    }
  }
  await events.clear();
});

test('a user sees and changes only the collections that are granted', async () => {
  const version = await db.collection('shop').put('eu/1', 1);
  await db.collection('shop2').put('eu/1', 1);
  const key = base64('eu/1');
  const statusOf = async (answer: Promise<{ status: number }>) => (await answer).status;
  rights = new Rights([grant('read', 'shop')]);
  expect(await get('/spaces')).toEqual({ status: 200, hasRaw: false, collections: ['shop'] });
  expect(await get('', { in: 'shop' })).toMatchObject({ pairs: [{ key }] });
  for (const query of [{}, { in: 'shop2' }, { in: 'sho' }, { in: ['shop', 'shop2'] }]) {
    for (const path of ['', '/value', '/region']) expect(await statusOf(get(path, { ...query, key }))).toBe(403);
  }
  const change = { in: 'shop', key, value: '', ifVersion: version };
  expect([await statusOf(post('put', change)), await statusOf(post('delete', change))]).toEqual([403, 403]);

  rights = new Rights([grant('read', 'shop', 'us/'), grant('write', 'shop', 'us/')]);
  expect(await statusOf(get('', { in: 'shop' }))).toBe(403);
  expect(await get('', { in: 'shop', prefix: base64('us/'), after: base64('a') })).toMatchObject({ pairs: [] });
  expect(await statusOf(post('put', { ...change, key: base64('us/1'), ifVersion: null }))).toBe(200);

  const all = { type: 'keys', access: 'read', start: new Uint8Array(0), end: undefined } as const;
  rights = new Rights([
    { ...all, area: 'raw' },
    { ...all, area: 'transactions' },
  ]);
  expect(await get('/spaces')).toEqual({ status: 200, hasRaw: true, collections: [] });
  expect(await statusOf(get('', { in: 'shop' }))).toBe(403);
  const stored = base64(Buffer.concat([collectionPrefix('shop'), Buffer.from('eu/1')]));
  expect(await get('/elsewhere', { key: stored })).toMatchObject({ isTransactional: false });
});

test('says which other key spaces have a key, as far as the user may read them', async () => {
  for (const name of ['boats', 'ships']) await db.collection(name).put('caird', 1);
  await db.transaction(async (tx) => tx.put('caird', '1'));
  await coordinator.backend.put({ key: Buffer.from('caird'), value: Buffer.from('1') });
  const nowhere = { status: 200, collections: [], isTransactional: false, isInCoordination: false };
  const everywhere = { status: 200, collections: ['boats', 'ships'], isTransactional: true, isInCoordination: true };
  expect(await get('/elsewhere', { key: base64('nimrod') })).toEqual(nowhere);
  expect(await get('/elsewhere', { key: base64('caird') })).toEqual(everywhere);
  rights = new Rights([grant('read', 'ships', 'c'), grant('write', 'boats')]);
  expect(await get('/elsewhere', { key: base64('caird') })).toEqual({ ...nowhere, collections: ['ships'] });
});

async function ofQueue(path: string, query: Record<string, string>) {
  const answer = await app.inject({ url: `/api/queues/${path}`, query, headers });
  return { status: answer.statusCode, ...answer.json() };
}

test('lists the jobs of a queue page by page, and its schedules', async () => {
  const ids = await db.queue('pages').addMany(Array.from({ length: 51 }, () => ({ value: 'x'.repeat(1_000) })));
  await db.queue('pages').schedule('nightly', { cron: '0 3 * * *' }, 1);
  const first = await ofQueue('jobs', { queue: 'pages' });
  const second = await ofQueue('jobs', { queue: 'pages', after: first.next });
  expect([...first.jobs, ...second.jobs].map(({ id }) => id)).toEqual(ids);
  expect(second.next).toBeUndefined();
  expect(second.jobs).toMatchObject([{ value: { beginning: base64(`"${'x'.repeat(199)}`), bytes: 1_002 } }]);
  expect((await ofQueue('jobs', { queue: 'pages', state: 'failed' })).jobs).toEqual([]);
  expect((await ofQueue('jobs', { queue: 'pages', after: 'nonsense' })).status).toBe(400);
  expect((await ofQueue('schedules', { queue: 'pages' })).schedules).toMatchObject([{ name: 'nightly' }]);
});

test('shows a failed job to those who may read its queue, and retries it for those who may write', async () => {
  const mails = db.queue('mails');
  await mails.add(1, { id: 'welcome' });
  const thrown = new TypeError('not sent', { cause: Object.assign(new Error('refused'), { code: 550 }) });
  await new Promise((resolve) => {
    const worker = mails.work(() => Promise.reject(thrown), { attempts: 1, onError: () => resolve(worker.close()) });
  });
  const payload = { queue: 'mails', id: 'welcome' };
  const retry = async () =>
    (await app.inject({ method: 'POST', url: '/api/queues/retry', payload, headers })).statusCode;

  rights = new Rights([{ type: 'monitor' }, grant('read', 'queue:mail'), grant('read', 'queue:mails', 'failed')]);
  for (const path of ['job', 'jobs', 'schedules']) expect((await ofQueue(path, payload)).status).toBe(403);
  rights = new Rights([grant('read', 'queue:mails')]);
  const errors = [{ name: 'TypeError', stack: thrown.stack }, { code: '550' }];
  expect(await ofQueue('job', payload)).toMatchObject({ job: { state: 'failed', errors }, isEditable: false });
  expect(await retry()).toBe(403);
  rights = new Rights([grant('read', 'queue:mails'), grant('write', 'queue:mails')]);
  expect([await retry(), await retry()]).toEqual([200, 409]);
  expect(await ofQueue('job', payload)).toMatchObject({ job: { state: 'waiting' }, isEditable: true });
});

test("refuses to change a queue's records, and removes a job for those who may write its queue", async () => {
  const queue = db.queue('prints');
  await queue.add(1, { id: 'poster' });
  const send = (path: string, payload: object) => app.inject({ method: 'POST', url: `/api/${path}`, payload, headers });
  const records = db.collection('queue:prints', { values: 'bytes' });
  const before = await Array.fromAsync(records.scan());
  const ifVersion = (await records.getEntry('id/poster'))?.version;
  const entry = { in: 'queue:prints', key: base64('id/poster'), ifVersion, value: base64('{}'), force: true };
  rights = new Rights([grant('read', 'queue:prints'), grant('write', 'queue:prints')]);
  for (const path of ['put', 'check', 'field', 'delete']) {
    const answer = await send(`data/${path}`, { ...entry, name: 'a', before: null, field: { type: 'null', text: '' } });
    expect([answer.statusCode, answer.json().error]).toEqual([400, expect.stringContaining('queue remove prints ID')]);
  }
  expect(await Array.fromAsync(records.scan())).toEqual(before);

  const remove = async () => (await send('queues/remove', { queue: 'prints', id: 'poster' })).statusCode;
  expect([await remove(), await remove()]).toEqual([200, 409]);
  expect(await queue.counts()).toMatchObject({ waiting: 0 });
  rights = new Rights([grant('read', 'queue:prints')]);
  expect(await remove()).toBe(403);
});

test('tells the sizes of what the sender may read whole', async () => {
  for (const name of ['holds', 'decks', 'masts'])
    await db.collection(name).put('a', 'x'.repeat(name === 'decks' ? 900 : 9));
  rights = new Rights([grant('read', 'holds'), grant('read', 'decks'), grant('read', 'masts', 'a')]);
  expect((await get('/sizes')).sizes).toEqual(
    ['decks', 'holds'].map((collection) => ({ collection, kind: 'collection', approximateBytes: expect.any(Number) })),
  );
});
