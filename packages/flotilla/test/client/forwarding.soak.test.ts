import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer, Socket } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { portOf } from '@flotilla/runtime';
import { ProcessCluster, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { connect, type Database } from '../../src/index.ts';
import { closedAfterTest, temporaryDirectory } from '../databases.ts';

const program = (name: string): string => fileURLToPath(new URL(`../../dist/bin/${name}.js`, import.meta.url));
const flotilla = (...args: string[]) => promisify(execFile)(process.execPath, [program('flotilla'), ...args]);
const connectSocket = Socket.prototype.connect as (this: Socket, ...args: unknown[]) => Socket;
const timeoutMs = 60_000;

/** Plans three nodes, and starts the first `count`. */
async function startCluster(count: number, certs?: string) {
  const programs = { node: program('flotilla-node'), scheduler: program('flotilla-scheduler') };
  const nodeOptions = certs === undefined ? [] : ['--certs', certs];
  const cluster = closedAfterTest(await ProcessCluster.create({ programs, scheduler: 'inside', nodeOptions }));
  for (const node of cluster.members.slice(0, count)) cluster.spawn(node);
  const addresses = cluster.plans.map(({ listen }) => listen);
  await using db = await waitUntil('a cluster', () => connect(addresses.slice(0, 1), { certs, timeoutMs }));
  await db.ready({ replicas: count });
  return { addresses, cluster };
}

async function listen(serve: (socket: Socket) => void): Promise<number> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    serve(socket.on('error', () => {}));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as AddressInfo).port;
}

/** Leaves this process one way into the cluster, a plain TCP proxy to the last node. The nodes' own addresses lead to `deadEnd`. */
async function behindProxy(addresses: readonly string[], deadEnd: (socket: Socket) => void): Promise<string> {
  const ports = addresses.map(portOf);
  const deadPort = await listen(deadEnd);
  const proxyPort = await listen((caller) => {
    const node = connectSocket.call(new Socket(), ports.at(-1), '127.0.0.1');
    caller
      .on('close', () => node.destroy())
      .pipe(node.on('error', () => caller.destroy()))
      .pipe(caller);
  });
  const diverted = vi.spyOn(Socket.prototype, 'connect').mockImplementation(function (
    this: Socket,
    ...args: unknown[]
  ) {
    // `net.connect` passes its arguments on as one array.
    const normalized = Array.isArray(args[0]) ? args[0] : args;
    if (ports.includes(Number(normalized[0].port))) normalized[0] = { ...normalized[0], port: deadPort };
    return connectSocket.apply(this, args);
  });
  onTestFinished(() => diverted.mockRestore());
  return `127.0.0.1:${proxyPort}`;
}

async function useEveryKindOfCall(db: Database): Promise<void> {
  const ships = db.collection<number>('ships');
  const changes = ships.watch({}, { after: await ships.put('Fram', 0) });
  // More than the first calls, which take another connection than later ones.
  for (let count = 1; count <= 20; count += 1) await db.put('count', String(count));
  expect(await db.get('count')).toBe('20');
  await db.put('large', 'x'.repeat(3_000_000));
  expect(await db.get('large')).toHaveLength(3_000_000);
  await db.transaction(async (tx) => tx.in(ships).put('Fram', ((await tx.in(ships).get('Fram')) ?? 0) + 1));
  for await (const change of changes) {
    if (change.type !== 'put') continue;
    expect(change.value).toBe(1);
    break;
  }
  await (await db.locks.acquire('harbour')).release();
}

test('a client that reaches one node only, behind a proxy, is served while all addresses are silent, also after the cluster has grown', async () => {
  const openings: string[] = [];
  const deadEnd = (socket: Socket) => socket.once('data', (chunk) => openings.push(String(chunk))).resume();
  const { addresses, cluster } = await startCluster(1);
  const db = closedAfterTest(await connect(await behindProxy(addresses.toReversed(), deadEnd), { timeoutMs }));
  await useEveryKindOfCall(db);
  for (const node of [1, 2]) cluster.spawn(node);
  await db.ready({ replicas: 3 });
  // The node behind the proxy leaves everything that it leads to the nodes that have joined since the client connected.
  await cluster.processOf(0)?.stop('SIGTERM');
  cluster.spawn(0);
  await useEveryKindOfCall(db);
  // Where packets are dropped, a connection that gRPC has begun would keep the process alive for minutes.
  expect(openings.filter((opening) => opening.startsWith('PRI * HTTP/2'))).toEqual([]);
});

test("relayed calls are encrypted to their target, and have their caller's permissions and not the relay's", async () => {
  const certs = join(await temporaryDirectory(), 'certs');
  for (const args of [['init'], ['node', '--host', '127.0.0.1'], ['client', 'ada']])
    await flotilla('cert', ...args, '--certs', certs);
  const { addresses } = await startCluster(3, certs);
  const administer = (command: string) =>
    flotilla('--certs', certs, '--scheduler', addresses.join(), ...command.split(' '));
  for (const command of [
    'role add shop',
    'role grant shop write raw --prefix shop/',
    'user add ada --no-password',
    'user grant ada shop',
  ])
    await administer(command);
  const proxy = await behindProxy(addresses, (socket) => socket.destroy());
  await useEveryKindOfCall(closedAfterTest(await connect(proxy, { certs, timeoutMs })));
  const ada = closedAfterTest(await connect(proxy, { certs, user: 'ada', timeoutMs }));
  await ada.put('shop/open', 'yes');
  await expect(ada.put('bank/open', 'yes')).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringContaining('ada'),
  });

  const refuseNodes = `import net from 'node:net';
    const { connect } = net.Socket.prototype;
    net.Socket.prototype.connect = function (...args) {
      const normalized = Array.isArray(args[0]) ? args[0] : args;
      if ([${addresses.map(portOf)}].includes(Number(normalized[0].port))) normalized[0] = { ...normalized[0], port: 1 };
      return connect.apply(this, args);
    };`;
  const throughProxy = (...args: string[]) =>
    promisify(execFile)(process.execPath, [
      ...['--import', `data:text/javascript,${encodeURIComponent(refuseNodes)}`, program('flotilla')],
      ...['--certs', certs, '--scheduler', proxy, '--timeout-ms', String(timeoutMs), ...args],
    ]);
  const { stderr, stdout } = await throughProxy('status', '--json');
  expect(JSON.parse(stdout).stores).toMatchObject(addresses.map(() => ({ answers: true })));
  expect(stderr.match(/is reached through another node/g)).toHaveLength(addresses.length);
  expect((await throughProxy('user', 'list')).stdout).toContain('ada');
});
