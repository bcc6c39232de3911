import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createSystemRuntime, SimulatedWorld, silentLogger, type Timers } from '@flotilla/runtime';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { asOtherUser, needOtherUser, nobody } from '../../test-harness/test/other-user.ts';
import { openListeningPort } from '../src/port/listening-port.ts';
import { relayedOpening } from '../src/port/relay-protocol.ts';
import { SocketOwners } from '../src/port/socket-owner.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === '::1'));

/** A server whose function connects to it, and gives both ends. */
async function listen(host: string) {
  const server = createServer({ allowHalfOpen: true }).listen(0, host);
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  return async (to = host) => {
    const client = connect((server.address() as AddressInfo).port, to);
    const [accepted] = (await once(server, 'connection')) as [Socket];
    onTestFinished(() => void [client.destroy(), accepted.destroy()]);
    return { accepted, client };
  };
}

describe.skipIf(process.platform !== 'linux')('the owner of a connection', () => {
  const own = process.geteuid?.();

  test.for([
    ['127.0.0.1', '127.0.0.1'],
    ['127.0.0.2', '127.0.0.2'],
    ['::1', '::1'],
    ['127.0.0.1', '::ffff:127.0.0.1'],
    ['::ffff:127.0.0.1', '127.0.0.1'],
  ] as const)('is found for a server at %s that is reached as %s', async ([host, to], context) => {
    if (`${host}${to}`.includes(':') && !hasIpv6) context.skip('this machine has no IPv6');
    const { accepted } = await (await listen(host))(to);
    expect(await new SocketOwners().ownerOf(accepted)).toBe(own);
  });

  test('is found for each of many, and for one that has only ended its writing', async () => {
    const dial = await listen('127.0.0.1');
    const all = [];
    for (let count = 0; count < 200; count += 1) all.push(await dial());
    for (const { client } of all.slice(100)) client.end();
    const owners = new SocketOwners();
    expect(await Promise.all(all.map(({ accepted }) => owners.ownerOf(accepted)))).toEqual(all.map(() => own));
  });

  test('is not root for a client that has gone, and not that of the same ports at another address', async () => {
    const { accepted, client } = await (await listen('127.0.0.1'))();
    const { localAddress = '', localPort = 0, remotePort = 0 } = accepted;
    const owners = new SocketOwners();
    expect(await owners.ownerOf({ localAddress, localPort, remotePort, remoteAddress: '127.0.0.9' })).toBe('elsewhere');
    client.destroy();
    await once(accepted.resume(), 'end');
    expect(await owners.ownerOf(accepted)).toBe('closed');
  });

  test('is found in a row that two reads of the table share', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-tables-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    const ports = Array.from({ length: 4_000 }, (_, at) => 0x1000 + at);
    const rowOf = (port: number) =>
      `${port}: 7F00007F:${port.toString(16).toUpperCase()} 7F00007F:0050 01 00000000:00000000 00:00000000 00000000  ${port} 0 1 1\n`;
    await writeFile(join(directory, 'tcp'), ports.map(rowOf).join(''));
    const owners = new SocketOwners([join(directory, 'tcp')]);
    const ends = { localAddress: '127.0.0.127', localPort: 80, remoteAddress: '127.0.0.127' };
    expect(await Promise.all(ports.map((remotePort) => owners.ownerOf({ ...ends, remotePort })))).toEqual(ports);
  });

  test('is untold only where tables are missing or empty, and not where they cannot be read', async () => {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-tables-'));
    onTestFinished(() => rm(directory, { recursive: true }));
    await writeFile(join(directory, 'empty'), '  sl  local_address rem_address   st\n');
    const { accepted } = await (await listen('127.0.0.1'))();
    const by = (...names: string[]) => new SocketOwners(names.map((name) => join(directory, name))).ownerOf(accepted);
    expect(await by('missing', 'empty')).toBe('untold');
    await expect(by('.')).rejects.toMatchObject({ code: 'EISDIR' });
  });
});

function ask(address: string, opening: Uint8Array = Buffer.alloc(0)): Promise<string> {
  const socket = connect(Number(address.split(':')[1]), '127.0.0.1');
  socket.write(Buffer.concat([opening, Buffer.from('ask')]));
  return text(socket);
}

describe('a port without certificates', () => {
  async function openPort(insecure?: boolean, timers?: Timers): Promise<string> {
    const system = createSystemRuntime({ logger: silentLogger });
    const port = await openListeningPort({
      address: { host: '127.0.0.1', port: 0 },
      runtime: { ...system, timers: timers ?? system.timers, insecure },
      protocols: [{ name: 'test', opening: Buffer.from('ask'), serve: (socket) => socket.resume().end('the data') }],
    });
    onTestFinished(() => port.close());
    return `127.0.0.1:${port.address.port}`;
  }

  test('closes a connection that has ended within its opening while its user was looked up', async () => {
    // The time of these timers stands still, so the port's limit for silent connections never comes.
    const address = await openPort(false, new SimulatedWorld(1).createRuntime('port').timers);
    const sockets = Array.from({ length: 20 }, () => connect(Number(address.split(':')[1]), '127.0.0.1').end('as'));
    expect((await Promise.all(sockets.map((socket) => text(socket)))).join('')).toBe('');
  });

  test('refuses another user, also through a relay, unless it is insecure', async (context) => {
    needOtherUser(context);
    const other = await asOtherUser(await openPort());
    for (const answer of [await ask(other), await ask(other, relayedOpening)]) {
      expect(answer).toMatch(/403 Forbidden.*only root and the user who runs it.*--insecure/s);
      expect(answer).not.toContain('the data');
    }
    expect(await ask(await asOtherUser(await openPort(true)))).toBe('the data');
  });

  test('serves its own user and root', async (context) => {
    needOtherUser(context);
    const address = await openPort();
    const [own, third] = await Promise.all([asOtherUser(address), asOtherUser(address, nobody - 1)]);
    const user = vi.spyOn(process as Required<typeof process>, 'geteuid').mockReturnValue(nobody);
    onTestFinished(() => user.mockRestore());
    expect([await ask(own), await ask(address)]).toEqual(['the data', 'the data']);
    expect(await ask(third)).toContain('--insecure');
  });
});

// The server maps only its own user, who is a third one on the machine. So root and `nobody` are both outside.
test.for([
  [1_000, 'the data'],
  [nobody, 'user namespace'],
] as const)('a port that runs as %i in a user namespace serves nobody from outside', async ([id, toOwner], context) => {
  needOtherUser(context);
  const owner = nobody - 1;
  const wrapper = [
    `--reuid=${owner}`,
    `--regid=${owner}`,
    '--clear-groups',
    'unshare',
    `--map-user=${id}`,
    process.execPath,
  ];
  const [rpc, runtime] = ['../dist/server.js', '../../runtime/dist/index.js'].map(
    (path) => new URL(path, import.meta.url),
  );
  const canRun = promisify(execFile)('setpriv', [...wrapper, fileURLToPath(runtime as URL)]);
  await canRun.catch(() => context.skip('another user cannot run the checkout in a user namespace'));
  const program = `
    const [{ openListeningPort }, { createSystemRuntime, silentLogger }] = [await import('${rpc}'), await import('${runtime}')];
    const port = await openListeningPort({
      address: { host: '127.0.0.1', port: 0 },
      runtime: createSystemRuntime({ logger: silentLogger }),
      protocols: [{ name: 'test', opening: Buffer.from('ask'), serve: (socket) => socket.resume().end('the data') }],
    });
    console.log(String(port.address.port));`;
  const server = spawn('setpriv', [...wrapper, '--input-type=module', '--eval', program], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  onTestFinished(() => void server.kill('SIGKILL'));
  const address = `127.0.0.1:${Number(String(await once(server.stdout, 'data')))}`;
  expect(await ask(await asOtherUser(address, owner))).toContain(toOwner);
  for (const outside of [address, await asOtherUser(address)])
    expect(await ask(outside)).toMatch(/403 Forbidden.*user namespace.*even root/s);
});
