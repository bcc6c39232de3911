import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { expect, test } from 'vitest';
import { askToRelay, relayOpening } from '../src/relay-request.ts';

test('an answer is read whole if it lies in the buffer in several pieces', async () => {
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  for (const piece of [relayOpening, 'no ', 'way\n']) socket.push(piece);
  await expect(askToRelay(socket as Socket, 'a:1')).rejects.toThrow('was not relayed: no way');
});
