// What travels on the socket of a shared directory: frames, each with one message in V8's serialization. The store's requests and answers
// are protobuf within them, as on the network, so that processes of different versions understand each other.
//
//   holder   welcome, then an answer or a failure for each question, and farewell if it leaves in order
//   guest    questions with rising ids, and the ends of its streams
import type { Socket } from 'node:net';
import { deserialize, serialize } from 'node:v8';
import { flotillapb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import { FrameReader, frameHeader } from '@flotilla/rpc';

/** The calls of the scheduler that clients make, with the number of their arguments before the signal. Each may be repeated. */
export const schedulerCalls = {
  isBootstrapped: 0,
  allocateTimestamps: 1,
  getGcSafePoint: 0,
  updateGcSafePoint: 1,
  getStore: 1,
  getAllStores: 0,
  getRegion: 1,
  getRegionById: 1,
  scanRegions: 3,
} as const;

/** The name of one of `schedulerCalls`. */
export type SchedulerCall = keyof typeof schedulerCalls;

/** A guest's question. `pull` asks for a stream's next message, and opens the stream if it is new. */
export type Question =
  | { readonly type: 'scheduler'; readonly call: SchedulerCall; readonly args: readonly unknown[] }
  | { readonly type: 'store'; readonly path: string; readonly request: Uint8Array }
  | { readonly type: 'pull'; readonly stream: number; readonly path: string; readonly request: Uint8Array };

/** What a guest sends. */
export type GuestMessage =
  | (Question & { readonly id: number })
  | { readonly type: 'endStream'; readonly stream: number };

/** Which database a holder serves. */
export interface Identity {
  readonly clusterId: number;
  readonly storeId: number;
}

/** What a holder sends. After `farewell`, the questions behind `lastId` have certainly not been begun. */
export type HolderMessage =
  | ({ readonly type: 'welcome' } & Identity)
  | { readonly type: 'answer'; readonly id: number; readonly result: unknown }
  | { readonly type: 'failure'; readonly id: number; readonly code: string | undefined; readonly message: string }
  | { readonly type: 'farewell'; readonly lastId: number };

/** The answer to `pull`. A stream that has ended has no message. */
export interface Pulled {
  readonly message: Uint8Array | undefined;
  readonly isCutOff: boolean;
}

/** Well above the largest request and the largest page. */
const maxFrameBytes = 1024 * 1024 * 1024;

let methods: Map<string, MethodDefinition<unknown, unknown>> | undefined;

/** The method of a store that has this path. @throws {Error} for an unknown path. */
export function methodAt(path: string): MethodDefinition<unknown, unknown> {
  methods ??= new Map(
    [tinykvpb.TinyKv, ...Object.values(flotillapb)]
      .flatMap((service) => Object.values(service as object) as MethodDefinition<unknown, unknown>[])
      .filter((method) => typeof method?.path === 'string')
      .map((method) => [method.path, method]),
  );
  const method = methods.get(path);
  if (method === undefined) throw new Error(`${path}: not offered here`);
  return method;
}

/** Sends a message, unless the connection has ended. */
export function send(socket: Socket, message: GuestMessage | HolderMessage): void {
  if (!socket.writable) return;
  const payload = serialize(message);
  socket.write(Buffer.concat([frameHeader(payload.length), payload]));
}

/** Hands over the messages that arrive. Anything that is no message ends the connection. */
export function receive<Message>(socket: Socket, onMessage: (message: Message) => void): void {
  const frames = new FrameReader(maxFrameBytes);
  socket.on('error', () => {});
  socket.on('data', (chunk) => {
    try {
      frames.read(chunk, (payload) => onMessage(deserialize(payload)));
    } catch {
      socket.destroy();
    }
  });
}
