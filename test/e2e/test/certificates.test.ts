import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePorts, type ProcessEnd, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { awaitFirstRegions } from '../src/first-regions.ts';
import { programs } from '../src/programs.ts';

const nodes = [0, 1, 2];
let directory: string;
let ports: readonly number[];
const running = new Map<string, ProcessUnderTest>();

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-tls-'));
  ports = await findFreePorts(9);
  for (const args of [['init'], ['node', '--host', 'db1']]) {
    expect(await flotilla('cert', ...args)).toMatchObject({ code: 0 });
  }
  start('scheduler', programs.scheduler, 0);
  for (const node of nodes) startNode(node);
  await awaitFirstRegions(flotilla, nodes.length);
}, 120_000);
afterAll(async () => {
  await Promise.all([...running.values()].map((child) => child.stop('SIGKILL')));
  await rm(directory, { recursive: true, force: true });
});

const address = (port: number): string => `127.0.0.1:${ports[port]}`;
const certs = (): string => join(directory, 'certs');

function flotilla(...args: readonly string[]): Promise<ProcessEnd> {
  return new ProcessUnderTest('flotilla', [
    ...[programs.flotilla, '--certs', certs(), '--scheduler', address(0)],
    ...args,
  ]).ended;
}

function start(name: string, program: string, port: number, ...options: readonly string[]): void {
  const child = new ProcessUnderTest(name, [
    ...[program, '--data-dir', join(directory, name), '--listen', address(port), '--http', address(port + 1)],
    ...['--certs', certs(), '--log-format', 'json', ...options],
  ]);
  running.set(name, child);
}

function startNode(node: number): void {
  start(
    `node-${node}`,
    programs.node,
    2 + 2 * node,
    '--scheduler',
    address(0),
    '--region-heartbeat-interval-ms',
    '300',
  );
}

async function output(...args: readonly string[]): Promise<string> {
  const { code, errors, output: text } = await flotilla(...args);
  expect({ code, errors }).toEqual({ code: 0, errors: '' });
  return text.toString();
}

test('a cluster with certificates serves keys, locks and configuration, and its replicas are equal', async () => {
  await output('put', 'ship', 'Endurance');
  expect(await output('get', 'ship')).toBe('Endurance');
  expect(await output('lock', 'nightly', '--', 'echo', 'alone')).toBe('alone\n');
  await output('config', 'set', 'colour', 'blue');
  expect(await output('config', 'get', 'colour')).toContain('blue');
  expect(JSON.parse(await output('region', 'hash', '--all', '--json')).summary).toMatchObject({
    different: 0,
    unknown: 0,
  });
});

test('it goes on without one of its nodes, which comes back with a new certificate', async () => {
  await running.get('node-0')!.stop('SIGKILL');
  await output('put', 'ship', 'Aurora');
  await output('cert', 'node', '--renew');
  startNode(0);
  await output('put', 'ship', 'Nimrod');
  await waitUntil('equal replicas', async () => {
    const { summary } = JSON.parse((await flotilla('region', 'hash', '--all', '--json')).output.toString());
    return summary.different === 0 && summary.unknown === 0;
  });
});

test('an instance is registered with a registry that has certificates', async () => {
  const registry = new ProcessUnderTest('registry', [
    ...[programs.discovery, '--certs', certs()],
    ...['--listen', address(8), '--node', address(8)],
  ]);
  running.set('registry', registry);
  const discovery = ['discovery', '--registry', address(8)];
  await waitUntil('the registry', async () => (await flotilla(...discovery, 'nodes')).code === 0);
  const register = new ProcessUnderTest('register', [
    ...[programs.flotilla, '--certs', certs(), ...discovery],
    ...['register', 'shop.cart', 'cart-1', '127.0.0.1:9000'],
  ]);
  running.set('register', register);
  await waitUntil('the registration', async () => register.hasEnded || register.output !== '');
  expect(register.errors).toBe('');
  expect(await output(...discovery, 'instances', 'shop.cart')).toContain('cart-1');
});

test('whoever comes without a certificate, by HTTP or as a client, is told what to do', async () => {
  const bare = [programs.flotilla, '--scheduler', address(0), 'get', 'ship'];
  const { code, errors } = await new ProcessUnderTest('flotilla', bare).ended;
  expect(code).toBe(77);
  expect(errors).toMatch(/this cluster uses TLS, and you do not: give --certs/);
  const response = await fetch(`http://${address(3)}/status`);
  expect(response.status).toBe(403);
  expect(await response.text()).toMatch(/give --certs/);
});
