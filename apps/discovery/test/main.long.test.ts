import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { eventually } from '../../../packages/test-harness/test/until.ts';
import { freeAddresses, startProcess } from './node-process.ts';

async function read(address: string, path: string): Promise<unknown> {
  return (await fetch(`http://${address}${path}`)).json();
}

async function write(address: string, name: string, parameters: Record<string, string>): Promise<number> {
  const body = new URLSearchParams(parameters);
  const answer = (await (await fetch(`http://${address}/discovery/${name}`, { method: 'POST', body })).json()) as {
    readonly code: number;
  };
  return answer.code;
}

interface Scheduled {
  readonly scheduler: {
    readonly clients: Record<string, { readonly zones: Record<string, { readonly weight: number }> }>;
  };
}

/** What a node believes: the nodes of its zone, and all instances by app. */
async function viewOf(address: string) {
  const nodes = (await read(address, '/discovery/nodes')) as { data: { addr: string; status: number }[] };
  const all = (await read(address, '/discovery/fetch/all')) as { data: Record<string, { hostname: string }[]> };
  const apps = Object.entries(all.data).map(([app, list]) => `${app}: ${list.map(({ hostname }) => hostname).sort()}`);
  return {
    nodes: nodes.data
      .filter(({ status }) => status === 0)
      .map(({ addr }) => addr)
      .sort(),
    apps: apps.sort(),
  };
}

describe('D1, D2 and D3, started one after another', () => {
  test('hold the same instances and the same node lists, and one that is stopped leaves them', async () => {
    const addresses = await freeAddresses(3);
    const started: { readonly child: { kill(signal: NodeJS.Signals): void }; readonly ended: Promise<unknown> }[] = [];
    for (const [index, address] of addresses.entries()) {
      const hostname = `d${index + 1}`;
      const node = startProcess(['--listen', address, '--hostname', hostname, '--node', addresses.join(',')]);
      started.push(node);
      await node.serving;
      if (index === 0) {
        const cart = { zone: 'zone01', env: 'dev', appid: 'shop.cart', hostname: 'cart-1', status: '1' };
        expect(await write(address, 'register', { ...cart, addrs: 'grpc://10.0.0.5:9000' })).toBe(0);
      }
      const up = addresses.slice(0, index + 1);
      const names = up.map((_, position) => `d${position + 1}`);
      const view = { nodes: [...up].sort(), apps: [`infra.discovery: ${names}`, 'shop.cart: cart-1'] };
      await eventually(async () => {
        for (const each of up) expect(await viewOf(each)).toEqual(view);
      });
    }
    started[2]?.child.kill('SIGTERM');
    expect(await started[2]?.ended).toMatchObject({ code: 0 });
    const left = { nodes: addresses.slice(0, 2).sort(), apps: ['infra.discovery: d1,d2', 'shop.cart: cart-1'] };
    await eventually(async () => {
      for (const each of addresses.slice(0, 2)) expect(await viewOf(each)).toEqual(left);
    });
  });
});

describe('a node', () => {
  test('shows its health, metrics and status', async () => {
    const address = await startProcess(['--listen', '127.0.0.1:0']).serving;
    expect(await (await fetch(`http://${address}/livez`)).text()).toBe('ok\n');
    expect(await read(address, '/readyz')).toEqual({ ready: true, reasons: [] });
    expect(await (await fetch(`http://${address}/metrics`)).text()).toMatch(/^flotilla_discovery_instances 1$/m);
    expect(await read(address, '/status')).toMatchObject({ address, apps: 1, guard: { isProtected: true } });
  });

  test('is refused a port in use, and says what to do', async () => {
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    onTestFinished(() => void server.close());
    const address = server.address();
    const taken = `127.0.0.1:${typeof address === 'object' ? address?.port : ''}`;
    const { code, stderr } = await startProcess(['--listen', taken]).ended;
    expect(code).toBe(72);
    expect(stderr).toContain(`cannot listen on ${taken}`);
    expect(stderr).toContain('stop what listens there');
  });
});

test('how callers spread over zones stands in a file, which is read again when it changes', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-schedules-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, 'schedules.json');
  const spread = (weight: unknown) => {
    const clients = { zone01: { zones: { zone01: { weight: 1 }, zone02: { weight } } } };
    return writeFile(file, JSON.stringify([{ app_id: 'infra.discovery', env: 'dev', clients }]));
  };
  await spread('much');
  const { code, stderr } = await startProcess(['--listen', '127.0.0.1:0', '--schedules', file]).ended;
  expect(code).toBe(64);
  expect(stderr).toContain(`${file}: 0.clients.zone01.zones.zone02.weight: expected a whole number`);
  await spread(2);
  const address = await startProcess(['--listen', '127.0.0.1:0', '--schedules', file]).serving;
  const weightIn = async (query: string): Promise<unknown> => {
    const { data } = (await read(address, `/discovery/${query}&env=dev&appid=infra.discovery`)) as { data: Scheduled };
    return data.scheduler.clients['zone01']?.zones['zone02']?.weight;
  };
  expect(await weightIn('fetch?status=1')).toBe(2);
  const known = /"latest_timestamp":(\d+),"scheduler"/.exec(
    await (await fetch(`http://${address}/discovery/poll?env=dev&appid=infra.discovery`)).text(),
  )?.[1];
  const told = weightIn(`poll?latest_timestamp=${known}`);
  await spread(5);
  expect(await told).toBe(5);
});

describe('options', () => {
  test('who a node is comes from the variables that clients read, unless an option says otherwise', async () => {
    const env = {
      REGION: 'sh',
      ZONE: 'sh001',
      DEPLOY_ENV: 'prod',
      HOSTNAME: 'disc-1',
      FLOTILLA_DISCOVERY_ZONE: 'sh002',
    };
    const { stdout } = await startProcess(['--hostname', 'disc-2', '--protect', 'true', '--print-config'], env).ended;
    expect(JSON.parse(stdout)).toMatchObject({
      region: 'sh',
      zone: 'sh002',
      env: 'prod',
      hostname: 'disc-2',
      protect: true,
      listen: '127.0.0.1:7171',
    });
  });

  test('every violation is told at once', async () => {
    const args = ['--node', 'nowhere', '--zones', 'sh002:1', '--protect', 'maybe', '--time-scale', '0'];
    const { code, stderr } = await startProcess(args).ended;
    expect(code).toBe(64);
    expect(stderr.split('\n').filter((line) => line.startsWith('flotilla-discovery: '))).toEqual([
      'flotilla-discovery: --node is "nowhere": expected host:port,host:port,…',
      'flotilla-discovery: --zones is "sh002:1": expected zone=host:port,host:port;zone=…',
      'flotilla-discovery: --protect is "maybe": expected true or false',
      'flotilla-discovery: --time-scale is 0: expected a number from 0.001 to 1000',
    ]);
  });
});

describe('an override', () => {
  const id = { env: 'dev', zone: 'zone01', appid: 'cart', hostname: 'held' };

  async function begin() {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-discovery-'));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    const [address] = (await freeAddresses(1)) as [string];
    const dataDir = join(directory, 'data');
    const start = () => startProcess(['--listen', address, '--data-dir', dataDir]);
    const register = () => write(address, 'register', { ...id, status: '1', addrs: 'http://127.0.0.1:1' });
    return { address, dataDir, start, register };
  }

  test('and its removal outlast a kill of the only node, and a damaged file is not taken for none', async () => {
    const { address, dataDir, start, register } = await begin();
    for (const [expected, next] of [
      [1, '2'],
      [2, ''],
      [1, '2'],
    ] as const) {
      const node = start();
      await node.serving;
      await register();
      expect(await read(address, '/discovery/fetch/all')).toMatchObject({ data: { cart: [{ status: expected }] } });
      expect(await write(address, 'override', { ...id, status: next })).toBe(0);
      node.child.kill('SIGKILL');
      await node.ended;
    }
    for (const name of await readdir(dataDir)) await writeFile(join(dataDir, name), '{}');
    expect(await start().ended).toMatchObject({ code: 64, stderr: expect.stringContaining('the file is damaged') });
  });

  test('is not acknowledged if it cannot be saved', async () => {
    const { address, dataDir, start, register } = await begin();
    await start().serving;
    await register();
    await writeFile(dataDir, 'no directory');
    expect(await write(address, 'override', { ...id, status: '2' })).toBe(-500);
  });
});
