import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { commandOpening, encodeFrame, etcdserverpb, flotillapb, kvrpcpb } from '@flotilla/protocol';
import { textFrame } from '@flotilla/rpc';
import { frameOf } from '@flotilla/rpc/server';
import { grpcHeaders, http2Frame, http2Opening } from '../http2-bytes.ts';

/** The processes that the run has started, all on loopback. */
export interface Scene {
  readonly nodePort: number;
  readonly discoveryPort: number;
  readonly clusterId: number;
  /** The encoded `kvrpcpb.Context` of the region of raw keys, in base64. */
  readonly context: string;
}

/** The key under which raw keys and coordination both hold a large value. */
export const largeKey = 'large';
/** The application of which discovery knows many instances. */
export const largeApp = 'large';

/** The ways to misbehave. Each goes on until its process is ended. */
export const misbehaviours = {
  /** Messages of 16 MB that hold nothing but small puts. */
  async commands(scene: Scene) {
    const socket = await openCommands(scene);
    const request = kvrpcpb.RawPutRequest.encode({
      context: contextOf(scene),
      key: Buffer.from('rflood'),
      value: Buffer.of(1),
      cf: '',
    });
    await repeat(socket.resume(), () => commandBatch(flotillapb.CommandMethod.RawPut, request, 16_000_000));
  },
  /** Reads of a large value over frames, whose answers are never read. */
  async 'unread-frames'(scene: Scene) {
    const request = kvrpcpb.RawGetRequest.encode({
      context: contextOf(scene),
      key: Buffer.from(`r${largeKey}`),
      cf: '',
    });
    await repeat(await openCommands(scene), () => commandBatch(flotillapb.CommandMethod.RawGet, request, 100_000));
  },
  /** The same in etcd's protocol. */
  async 'unread-grpc'({ nodePort }: Scene) {
    const { path, request } = etcdserverpb.KV.range;
    const message = frameOf(request.encode(request.create({ key: Buffer.from(largeKey) })));
    await repeatStreams(nodePort, false, (stream) => [
      http2Frame(1, 4, stream, grpcHeaders(path)),
      http2Frame(0, 1, stream, message),
    ]);
  },
  /** Streams that are opened and never finished. */
  async streams({ nodePort }: Scene) {
    await repeatStreams(nodePort, true, (stream) => [http2Frame(1, 4, stream, grpcHeaders(etcdserverpb.KV.put.path))]);
  },
  /** Bodies of 4 MB with a string that never ends. */
  async json({ nodePort }: Scene) {
    const body = `{"key":"${'\\"'.repeat(2_000_000)}`;
    for (;;) await (await fetch(`http://127.0.0.1:${nodePort}/v3/kv/range`, { method: 'POST', body })).text();
  },
  /** Connections that send half of their opening, and nothing more. */
  async silence({ nodePort }: Scene) {
    const openings = [http2Opening(), Buffer.from('POST /v3/kv/range HTTP/1.1\r\n'), commandOpening.subarray(0, 3)];
    for (let count = 0; count < 3_000; count += 1) (await open(nodePort)).write(openings[count % 3] as Uint8Array);
  },
  /** Pipelined requests to discovery, whose answers are never read. */
  async 'unread-discovery'({ discoveryPort }: Scene) {
    const request = `GET /discovery/fetch?appid=${largeApp}&env=dev&status=1 HTTP/1.1\r\nhost: localhost\r\n\r\n`;
    await repeat(await open(discoveryPort), () => Buffer.from(request.repeat(500)));
  },
} as const;

/** The name of a way to misbehave. */
export type Misbehaviour = keyof typeof misbehaviours;

async function open(port: number): Promise<Socket> {
  const socket = connect(port, '127.0.0.1');
  await once(socket, 'connect');
  return socket.on('error', () => {});
}

async function openCommands({ clusterId, nodePort }: Scene): Promise<Socket> {
  const socket = await open(nodePort);
  socket.write(Buffer.concat([commandOpening, textFrame(String(clusterId))]));
  return socket;
}

function contextOf({ context }: Scene): kvrpcpb.Context {
  return kvrpcpb.Context.decode(Buffer.from(context, 'base64'));
}

function commandBatch(method: flotillapb.CommandMethod, request: Uint8Array, bytes: number): Uint8Array {
  const commands = new Array(Math.floor(bytes / (request.length + 8))).fill({ id: 1, method, request });
  return Buffer.from(encodeFrame(flotillapb.CommandBatch, flotillapb.CommandBatch.create({ commands })));
}

/** Writes as fast as the server reads, until the server ends the connection. */
async function repeat(socket: Socket, next: () => Uint8Array): Promise<void> {
  while (!socket.destroyed) await new Promise((resolve) => socket.write(next(), resolve));
}

async function repeatStreams(port: number, isReading: boolean, framesOf: (stream: number) => Buffer[]): Promise<void> {
  for (;;) {
    const socket = await open(port);
    if (isReading) socket.resume();
    socket.write(http2Opening());
    let stream = -1;
    await repeat(socket, () => {
      stream += 200;
      return Buffer.concat(Array.from({ length: 100 }, (_, at) => framesOf(stream - 198 + 2 * at)).flat());
    });
  }
}
