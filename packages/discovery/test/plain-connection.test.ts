import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { expect, test } from 'vitest';
import { until } from '../../test-harness/test/until.ts';
import { PlainConnection } from '../src/server/plain-connection.ts';
import { readPlainRequest } from '../src/server/plain-request.ts';

const request = 'GET /discovery/nodes HTTP/1.1\r\nhost: a\r\n\r\n';

test('pipelined requests are answered only as fast as their client reads', async () => {
  let isReading = false;
  let taken = (): void => {};
  const socket = new Duplex({
    read() {},
    write(_chunk, _encoding, done) {
      if (isReading) done();
      else taken = done;
    },
  });
  let answered = 0;
  new PlainConnection({
    socket: Object.assign(socket, { setTimeout() {} }) as unknown as Socket,
    answer(_request, reply) {
      answered += 1;
      reply({} as never);
      return () => {};
    },
    encode: () => Buffer.alloc(128 * 1024),
    handOver() {},
    idleMs: 1_000,
  });
  for (let count = 0; count < 3; count += 1) socket.push(request.repeat(10));
  await new Promise(setImmediate);
  expect(answered).toBe(1);
  isReading = true;
  taken();
  await until(() => answered === 30);
});

test("a space before a header's colon is left to Node's server, which refuses it", () => {
  expect(readPlainRequest(Buffer.from(request.replace('\r\n\r\n', '\r\ncontent-length : 0\r\n\r\n')))).toBe('unusual');
});
