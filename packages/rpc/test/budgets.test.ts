import { EventEmitter, once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { createMemoryLogger, SimulatedWorld } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { PacedCalls } from '../src/answer-budget.ts';
import { timeoutMsOf } from '../src/grpc/grpc-timeout.ts';
import { DescriptorBudget } from '../src/port/descriptor-budget.ts';
import { createHttp1Server } from '../src/port/http1-server.ts';

const mib = 1024 * 1024;
const turn = () => new Promise(setImmediate);

test('a client that reads no answers stops its further calls, which go on when it reads', async () => {
  let [unsent, begun] = [0, 0];
  const paced = new PacedCalls(() => unsent);
  for (let count = 0; count < 1_000; count += 1) {
    paced.run(async () => {
      begun += 1;
      await turn();
      unsent += mib;
      return mib;
    });
  }
  for (let round = 0; round < 5; round += 1) await turn();
  expect([begun, unsent]).toEqual([32, 32 * mib]);
  unsent = 0;
  paced.resume();
  expect(begun).toBe(64);
});

test('calls with small answers soon run by the thousand, and a dropped call never runs', async () => {
  const paced = new PacedCalls(() => 0);
  let [underWay, most, hasRun] = [0, 0, false];
  for (let count = 0; count < 5_000; count += 1) {
    paced.run(async () => {
      underWay += 1;
      most = Math.max(most, underWay);
      await turn();
      underWay -= 1;
      return 100;
    });
  }
  const dropped = async () => {
    hasRun = true;
    return 0;
  };
  expect(paced.run(dropped)).toBe(true);
  paced.drop(dropped);
  while (underWay > 0) await turn();
  expect(most).toBeGreaterThan(1_000);
  expect(hasRun).toBe(false);
});

/** A budget of 256 descriptors, whose 96 places for clients and 32 spare places are taken. */
function fullBudget() {
  const { clock } = new SimulatedWorld(1).createRuntime('node');
  const [budget, logger] = [new DescriptorBudget(256), createMemoryLogger()];
  const closed: number[] = [];
  const sockets: Socket[] = [];
  const arrive = (remoteAddress = 'leaky'): boolean => {
    const remotePort = sockets.length;
    const socket = Object.assign(new EventEmitter(), {
      remoteAddress,
      remotePort,
      destroy: () => closed.push(remotePort),
    });
    sockets.push(socket as unknown as Socket);
    return budget.admit(socket as unknown as Socket, logger, clock);
  };
  const placeOf = (remotePort: number) => budget.sparePlaceOf({ remoteAddress: 'leaky', remotePort } as Socket);
  while (sockets.length < 128) arrive();
  return { arrive, closed, logger, placeOf, sockets };
}

test('an address that keeps connecting is turned away at once, and another still gets in', () => {
  const { arrive } = fullBudget();
  expect(Array.from({ length: 100 }, () => arrive()).filter(Boolean)).toHaveLength(32);
  expect(arrive('peer')).toBe(true);
});

test('beyond the room for clients, a node keeps its place, and other connections make way for the next', () => {
  const { arrive, closed, logger, placeOf, sockets } = fullBudget();
  expect([placeOf(95), placeOf(96)?.refusal()]).toEqual([undefined, expect.stringContaining('ulimit -n')]);
  placeOf(96)?.keep();
  expect([arrive(), closed]).toEqual([true, [97]]);

  for (const socket of sockets.slice(0, 2)) socket.emit('close');
  expect([98, 99].map((at) => placeOf(at)?.refusal() === undefined)).toEqual([true, false]);

  while (closed.length < 2) arrive();
  for (const at of sockets.keys()) placeOf(at)?.keep();
  expect([arrive(), closed.at(-1)]).toEqual([false, sockets.length - 1]);
  expect(logger.lines).toHaveLength(1);
});

test('a request whose head never ends is answered with 408 on a connection that was handed over', async () => {
  const http = createHttp1Server(() => {}, { headersTimeout: 20, connectionsCheckingInterval: 5 });
  const port = createServer((socket) => http.emit('connection', socket)).listen(0, '127.0.0.1');
  await once(port, 'listening');
  onTestFinished(() => void [http.close(), port.close()]);
  const socket = connect((port.address() as AddressInfo).port, '127.0.0.1');
  socket.write('GET / HTTP/1.1\r\nhost: localhost\r\n');
  expect(await text(socket)).toMatch(/^HTTP\/1.1 408 /);
});

test.each([
  ['300m', 300],
  ['2S', 2_000],
  ['1H', 3_600_000],
  ['1500u', 2],
  ['99999999H', undefined],
  ['soon', undefined],
  [undefined, undefined],
])('grpc-timeout %s allows %s ms', (header, ms) => {
  expect(timeoutMsOf(header)).toBe(ms);
});
