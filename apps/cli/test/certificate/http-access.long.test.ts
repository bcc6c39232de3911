import { mkdtemp, rm } from 'node:fs/promises';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createConsole } from '@flotilla/console';
import { createMemoryLogger, createSystemRuntime } from '@flotilla/runtime';
import { AccessList, type CertificateFiles, type Grant, withCertificates } from '@flotilla/security';
import { type HttpServer, startHttpServer } from '@flotilla/server';
import type { FastifyInstance } from 'fastify';
import { Registry } from 'prom-client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { CertificateDirectory } from '../../src/certificate/certificate-directory.ts';
import { createAuthority, issueCertificate } from '../../src/certificate/issue-certificate.ts';

const dayMs = 86_400_000;
const notBefore = new Date(Date.now() - dayMs);
const notAfter = new Date(Date.now() + dayMs);
const logger = createMemoryLogger();
const access = new AccessList();
/** As the cluster has it: a region from the user's key `ship` on. */
const region = { startKey: Buffer.from('rship'), endKey: Buffer.from('s') };

let directory: string;
let server: HttpServer;
let certificates: CertificateFiles;
let routes: readonly { readonly method: string; readonly url: string }[];

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-http-'));
  const home = new CertificateDirectory(directory);
  const authority = await createAuthority(notBefore, notAfter);
  await home.write('ca', authority);
  const wish = { notBefore, notAfter };
  await home.write(
    'node',
    await issueCertificate(authority, { ...wish, identity: { type: 'node' }, hosts: ['127.0.0.1'] }),
  );
  const identity = { type: 'user', name: 'alice' } as const;
  await home.write('alice', await issueCertificate(authority, { ...wish, identity, hosts: [] }));
  const world = createSystemRuntime({ logger, unref: true });
  const runtime = await withCertificates(world, { directory, name: 'node' });
  certificates = runtime.certificates as CertificateFiles;
  const nodeConsole = createConsole({
    ...{ cluster: () => ({}) as never, hostNames: [], isEditable: true, runtime },
    playground: { state: { nodes: [], here: '' }, order: async () => '' },
  });
  let app: FastifyInstance | undefined;
  server = await startHttpServer({
    ...{ listen: '127.0.0.1:0', registry: new Registry(), runtime, access },
    readiness: () => ({ isReady: true, reasons: [] }),
    status: () => ({ regions: [region] }),
    addRoutes: (served, refusalOf) => {
      app = served;
      nodeConsole.addRoutes(served, refusalOf);
    },
  });
  routes = routesOf((app as FastifyInstance).printRoutes({ commonPrefix: false }));
}, 30_000);
afterAll(async () => {
  await server.close();
  certificates.close();
  await rm(directory, { recursive: true, force: true });
});

/** The routes of a server, from the tree that it prints of them. */
function routesOf(tree: string): { method: string; url: string }[] {
  const parents: string[] = [];
  return tree
    .split('\n')
    .filter((line) => line.trim() !== '')
    .flatMap((line) => {
      const [, indent = '', path = '', methods = ''] = /^([│├└─\s]*)(\S*)(?:\s\((.+)\))?$/u.exec(line) ?? [];
      const depth = indent.length / 4;
      const url = (parents[depth - 1] ?? '') + path;
      parents[depth] = url;
      return methods
        .split(', ')
        .filter((method) => method !== '' && method !== 'HEAD')
        .map((method) => ({ method, url }));
    });
}

async function ask(method: string, path: string): Promise<{ readonly status: number; readonly text: string }> {
  const files = new CertificateDirectory(directory);
  const { readFile } = await import('node:fs/promises');
  const [ca, cert, key] = await Promise.all(
    ['ca.crt', 'alice.crt', 'alice.key'].map((file) => readFile(join(files.path, file))),
  );
  return new Promise((resolve, reject) => {
    const headers = { 'x-flotilla-console': '1', 'content-type': 'application/json' };
    const options = {
      host: '127.0.0.1',
      port: server.address.port,
      method,
      path,
      headers,
      ca,
      cert,
      key,
      agent: false,
    };
    const call = request(options, (response) => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => {
        text += chunk;
      });
      response.on('end', () => resolve({ status: response.statusCode ?? 0, text }));
    });
    call.on('error', reject);
    call.end(method === 'POST' ? '{}' : undefined);
  });
}

/** What says nothing of the cluster: whether it runs, and the files that the pages are made of. */
const open = /^\/(livez|readyz|$|console|assets|favicon)/;

test('somebody without rights gets nothing by any route that tells of the cluster or changes it', async () => {
  access.replace(new Map([['alice', []]]));
  const guarded = routes.filter(({ url }) => !open.test(url));
  expect(guarded.map(({ method, url }) => `${method} ${url}`)).toEqual(
    expect.arrayContaining(['GET /status', 'GET /metrics', 'GET /api/:topic', 'GET /api/live', 'POST /api/data/put']),
  );
  for (const { method, url } of guarded) {
    const { status, text } = await ask(method, url.replace(':topic', 'glance'));
    expect({ method, url, status, text }).toMatchObject({
      status: 403,
      text: expect.stringContaining('alice may not'),
    });
  }
  for (const topic of [
    'traffic',
    'regions',
    'heat',
    'coordination',
    'decisions',
    'settings',
    'region:2',
    'playground',
  ]) {
    expect(await ask('GET', `/api/${topic}`)).toMatchObject({ status: 403 });
    expect(await ask('GET', `/api/live?topic=${topic}`)).toMatchObject({ status: 403 });
  }
  const refusals = logger.lines.filter(({ message }) => message === 'audit: refusal');
  expect(refusals.length).toBeGreaterThanOrEqual(guarded.length);
});

test('a monitor sees the state without the keys of users, unless it may read them', async () => {
  const monitor: Grant = { type: 'monitor' };
  access.replace(new Map([['alice', [monitor]]]));
  expect(JSON.parse((await ask('GET', '/status')).text)).toEqual({ regions: [{ startKey: 'hidden', endKey: '73' }] });
  expect(await ask('GET', '/metrics')).toMatchObject({ status: 200 });
  expect(await ask('GET', '/api/data')).toMatchObject({ status: 403 });
  const reader: Grant = { type: 'keys', area: 'raw', access: 'read', start: Buffer.from('s'), end: Buffer.from('t') };
  access.replace(new Map([['alice', [monitor, reader]]]));
  const key = region.startKey.toString('hex');
  expect(JSON.parse((await ask('GET', '/status')).text)).toEqual({ regions: [{ startKey: key, endKey: '73' }] });
});
