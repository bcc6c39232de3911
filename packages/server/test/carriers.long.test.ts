import { connect, constants } from 'node:http2';
import { flotillapb } from '@flotilla/protocol';
import { Connection, RequestError } from '@flotilla/rpc';
import { frameOf, type ServeCall, serveUnary } from '@flotilla/rpc/server';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { grpcProxy } from '../../test-harness/test/grpc-proxy.ts';
import { until } from '../../test-harness/test/until.ts';
import { type GrpcServerOptions, startGrpcServer } from '../src/index.ts';
import { testServerConfig } from './test-config.ts';

const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
const { deliverWhole: method } = flotillapb.Members;
const textOf = (text: string) => ({ data: Buffer.from(text) });

/** A service that refuses `refuse` with a trailer, and never answers `hang`. */
function serviceWith(seen: string[]) {
  const context = { logger: silentLogger, maxRequestBytes: 1_024, nowMs: () => 0, observe() {} };
  const deliverWhole = serveUnary(method, context, async ({ data }) => {
    seen.push(String(data));
    if (String(data) === 'refuse') throw new RequestError('unavailable', 'elsewhere', { trailers: { leader: 'b:1' } });
    return String(data) === 'hang' ? new Promise(() => {}) : {};
  });
  return { methods: [deliverWhole] };
}

async function start(seen: string[], options: Partial<GrpcServerOptions> = {}) {
  const server = await startGrpcServer({
    services: [serviceWith(seen)],
    listen: ':0',
    config: testServerConfig,
    runtime,
    ...options,
  });
  onTestFinished(async () => void (await server.close()));
  return { server, address: `127.0.0.1:${server.address.port}` };
}

function connectionTo(address: string): Connection {
  const patience = { connectTimeoutMs: 60_000, keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 60_000 };
  const connection = new Connection({ address, clusterId: undefined, ...patience, runtime });
  onTestFinished(() => connection.close());
  return connection;
}

test.each(['frames', 'gRPC'])(
  '%s tell the trailers of a refusal, and that a starting server has begun nothing',
  async (carrier) => {
    const seen: string[] = [];
    const { address, server } = await start(seen, { services: [], awaitsMore: true });
    const connection = connectionTo(carrier === 'frames' ? address : await grpcProxy(address));
    const early = await connection.call(method, textOf('early'), {});
    expect(early).toMatchObject({ type: 'notSent', cause: { details: 'the server is still starting' } });
    server.serveMore({ services: [serviceWith(seen)] });
    const refused = await connection.call(method, textOf('refuse'), {});
    expect(refused).toMatchObject({ type: 'refused', cause: { details: 'elsewhere', trailers: { leader: 'b:1' } } });
    expect([connection.usesFrames, seen]).toEqual([carrier === 'frames', ['refuse']]);
  },
);

test("one connection carries a port's own calls and those of its neighbour, which may then be many", async () => {
  const neighbour = {
    servesPath: (path: string) => path.startsWith('/other'),
    callsOf: (): ServeCall => (stream) => stream.respond(frameOf(Buffer.from('other'))),
    serveHttp1: (): never => expect.fail('all requests are calls of gRPC'),
    close: async () => {},
  };
  const session = connect(`http://${(await start([], { neighbour })).address}`);
  onTestFinished(() => session.destroy());
  const ask = async (path: string): Promise<string> => {
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' });
    return Buffer.concat(await stream.end(frameOf(Buffer.alloc(0))).toArray()).toString('latin1', 5);
  };
  expect([await ask(method.path), session.remoteSettings.maxConcurrentStreams]).toEqual(['', 1_024]);
  expect([await ask('/other/Call'), await ask(method.path)]).toEqual(['other', '']);
  expect(session.remoteSettings.maxConcurrentStreams).toBe(16_384);
});

test('a client that resets each stream at once cannot begin calls without end', async () => {
  const seen: string[] = [];
  const { address } = await start(seen, { config: { ...testServerConfig, maxConcurrentStreams: 4 } });
  const session = connect(`http://${address}`);
  onTestFinished(() => session.destroy());
  const hang = () =>
    session
      .request({ ':method': 'POST', ':path': method.path, 'content-type': 'application/grpc' })
      .on('error', () => {})
      .end(frameOf(method.requestSerialize(textOf('hang'))));
  for (let count = 1; count <= 8; count += 1) {
    const stream = hang();
    await until(() => seen.length === count);
    stream.close(constants.NGHTTP2_CANCEL);
  }
  const last = hang();
  await until(() => last.closed);
  expect([last.rstCode, seen.length]).toEqual([constants.NGHTTP2_REFUSED_STREAM, 8]);
});
