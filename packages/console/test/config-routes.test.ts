import { type Coordinator, create } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { type Grant, Rights } from '@flotilla/security';
import Fastify from 'fastify';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClusterAccess } from '../src/cluster/cluster-access.ts';
import { failureOf } from '../src/http/failure.ts';
import { demandsOf } from '../src/http/request-demand.ts';
import { addRequestRoutes } from '../src/http/request-routes.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
let coordinator: Coordinator;

beforeEach(async () => {
  coordinator = await create({ runtime });
});

afterEach(() => coordinator.close());

/** Sends a GET, or with a body a POST. */
async function ask(path: string, payload?: object, isEditable = true) {
  const app = Fastify();
  const access = () => ({ coordinator }) as ClusterAccess;
  app.setErrorHandler((error, _request, reply) => reply.code(failureOf(error).statusCode).send(failureOf(error)));
  addRequestRoutes(app, { access, allowsOf: () => () => true, isEditable, isOfDirectory: false, runtime });
  const url = `/api/config/${path}`;
  const answer = await app.inject(payload === undefined ? { url } : { method: 'POST', url, payload });
  return { status: answer.statusCode, ...answer.json() };
}

test('each change needs the version that was shown, and keeps the metadata', async () => {
  const center = coordinator.configCenter();
  const first = String((await center.set('a', '1')).version);
  const second = String((await center.set('a', '2', { metadata: { team: 'shop' } })).version);
  const change = { key: 'a', value: '3', version: first };
  for (const verb of ['set', 'delete', 'rollback']) {
    expect(await ask(verb, { ...change, ifVersion: first })).toMatchObject({ status: 409 });
    expect(await ask(verb, { ...change, ifVersion: '0' })).toMatchObject({ status: 409 });
    expect(await ask(verb, { ...change, ifVersion: second }, false)).toMatchObject({ status: 403 });
  }
  expect(await ask('set', change)).toMatchObject({ status: 400 });
  const third = await ask('set', { ...change, ifVersion: second });
  const fourth = await ask('rollback', { ...change, ifVersion: third.version });
  expect(await center.get('a')).toMatchObject({ value: '1', metadata: { team: 'shop' }, author: 'console' });
  expect(await ask('delete', { key: 'a', ifVersion: fourth.version })).toMatchObject({ existed: true });
  expect(await ask('value?key=a')).toMatchObject({ entry: null });
});

test('the search covers all keys in pages, and marks what it shortens or cannot read', async () => {
  const center = coordinator.configCenter();
  await Promise.all(Array.from({ length: 520 }, (_, number) => center.set(`key-${1_000 + number}`, 'x')));
  const long = `${'x'.repeat(199)}😀${'\u0001'.repeat(400_000)}`;
  expect(await ask('set', { key: 'z/Long', value: long, ifVersion: '0' })).toMatchObject({ status: 200 });
  const encryptionKeys = [{ id: 'k', key: new Uint8Array(32) }];
  await using keyed = await create({ backend: coordinator.backend, encryptionKeys, runtime });
  await keyed.configCenter().set('z/secret', 'sesame');
  expect(await ask('entries?search=Z/')).toMatchObject({
    entries: [
      { value: 'x'.repeat(199), isShortened: true },
      { value: '', isEncrypted: true },
    ],
    matchCount: 2,
    count: 522,
  });
  expect(await ask('entries?page=99')).toMatchObject({ page: 11, pageCount: 11, entries: { length: 22 } });
  expect((await ask('value?key=z/Long')).entry.value).toBe(long);
  expect(await ask('history?key=z/secret')).toMatchObject({ versions: [{ isEncrypted: true, changes: [] }] });
});

test.each(['set', 'delete', 'rollback'])('%s needs the rights to write the value and its history', (verb) => {
  const demands = demandsOf({ method: 'POST', path: `/api/config/${verb}`, query: {}, body: { key: 'shop/a' } });
  const grant = (access: 'read' | 'write', prefix: string): Grant => {
    return { type: 'keys', area: 'coordination', access, start: Buffer.from(prefix), end: Buffer.from(`${prefix}~`) };
  };
  const mayWith = (...prefixes: string[]): boolean => {
    const rights = new Rights([grant('read', '/'), ...prefixes.map((prefix) => grant('write', prefix))]);
    return demands.every((demand) => rights.allow(demand));
  };
  expect(mayWith()).toBe(false);
  expect(mayWith('/config/shop/')).toBe(false);
  expect(mayWith('/config/mail/', '/config.history/mail/')).toBe(false);
  expect(mayWith('/config/shop/', '/config.history/shop/')).toBe(true);
});
