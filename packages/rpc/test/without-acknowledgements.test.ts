import { createServer, type ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { withoutAcknowledgements } from '../src/http2/without-acknowledgements.ts';

test('a session can be destroyed after its client has left, while the socket is still shutting down', async () => {
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done(), final() {} });
  const session = await new Promise<ServerHttp2Session>((resolve) => {
    const server = createServer().on('session', resolve);
    server.emit('connection', withoutAcknowledgements(socket as Socket, 1));
  });
  socket.push(null);
  for (let turn = 0; turn < 10; turn += 1) await nextTurn();
  session.destroy();
  await nextTurn();
  expect(socket.destroyed).toBe(true);
});
