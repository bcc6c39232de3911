import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { emptyFrame, frameHeader, textFrame } from '../src/frame/frame.ts';
import { createFramedProtocol } from '../src/frame/framed-protocol.ts';

/** The server's side of a connection whose caller has been accepted. */
async function accepted() {
  const world = new SimulatedWorld(1);
  const opening = Buffer.from('hello');
  const written: Buffer[] = [];
  const socket = new Duplex({
    read: () => {},
    write: (chunk, _encoding, done) => {
      written.push(chunk);
      done();
    },
  });
  const options = { name: 'test', opening, clusterId: undefined, maxMessageBytes: 100, accept: () => () => {} };
  createFramedProtocol({ ...options, runtime: world.createRuntime('server') }).serve(socket as Socket, undefined);
  const arrive = async (bytes: Uint8Array): Promise<void> => {
    socket.push(bytes);
    await setImmediate();
  };
  await arrive(Buffer.concat([opening, textFrame('0')]));
  written.length = 0;
  return { arrive, socket, world, written };
}

test('a caller hears the server while its frame arrives slowly, and its pings wait behind that frame', async () => {
  const { arrive, world, written } = await accepted();
  await arrive(frameHeader(3));
  for (let bytes = 0; bytes < 3; bytes += 1) {
    await world.advance(1_000);
    await arrive(Buffer.of(bytes));
  }
  expect(written).toEqual([emptyFrame, emptyFrame]);
});

test('a caller hears the server for as long as its connection is paused', async () => {
  const { socket, world, written } = await accepted();
  socket.pause();
  await world.advance(1_200);
  socket.resume();
  await world.advance(5_000);
  expect(written).toEqual([emptyFrame, emptyFrame]);
});
