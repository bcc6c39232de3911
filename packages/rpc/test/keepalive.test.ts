import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { Keepalive } from '../src/grpc/keepalive.ts';
import { openGrpc } from '../src/grpc/open-grpc.ts';
import { goAwayFrame, http2Error, settingsFrame } from '../src/http2/http2-frame.ts';

const same = (bytes: Buffer): Buffer => bytes;
const method = { path: '/a.B/C', requestSerialize: same, responseDeserialize: same };

test.each([
  [http2Error.enhanceYourCalm, 'too_many_pings', 2_000],
  [http2Error.protocol, 'bad frame', 1_000],
])('a GOAWAY with code %i and "%s" is reported, and pings then come every %i ms', async (code, reason, everyMs) => {
  const server = createServer((socket) => socket.resume().write(settingsFrame([])));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const keepalive = new Keepalive({ everyMs: 1_000, patienceMs: 500 });
  const [[socket], client] = await Promise.all([
    once(server, 'connection'),
    openGrpc({
      address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
      connectTimeoutMs: 1_000,
      maxMessageBytes: 1_000,
      keepalive,
      runtime: new SimulatedWorld(1).createRuntime('client'),
      signal: new AbortController().signal,
    }),
  ]);
  const outcome = client.call(method, Buffer.alloc(0));
  socket.end(goAwayFrame(1, code, reason));
  const details = expect.stringContaining(`GOAWAY with code ${code} (${reason})`);
  expect(await outcome).toMatchObject({ type: 'broken', cause: { details } });
  expect(keepalive.times).toEqual({ everyMs, patienceMs: 500 });
});
