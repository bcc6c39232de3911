// What the clients of a shared directory ask its holder. Processes of different versions share a directory, so fields are only ever added.
import { flotillapb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import type { ClientInfo } from '@flotilla/runtime';

/** The calls of the scheduler that clients make, with the number of their arguments before the signal. Each may be repeated. */
export const schedulerCalls = {
  isBootstrapped: 0,
  allocateTimestamps: 1,
  getGcSafePoint: 0,
  updateGcSafePoint: 1,
  getLeadHistory: 0,
  getVersionLifetime: 0,
  changeVersionLifetime: 1,
  getStore: 1,
  getAllStores: 0,
  getRegion: 1,
  getRegionById: 1,
  scanRegions: 3,
} as const;

/** The name of one of `schedulerCalls`. */
export type SchedulerCall = keyof typeof schedulerCalls;

/**
 * A client's question. The store's requests and answers are protobuf, as on the network. `pull` asks for a stream's next message, and opens
 * the stream if it is new.
 */
export type Question =
  | { readonly type: 'scheduler'; readonly call: SchedulerCall; readonly args: readonly unknown[] }
  | { readonly type: 'store'; readonly path: string; readonly request: Uint8Array }
  | { readonly type: 'pull'; readonly stream: number; readonly path: string; readonly request: Uint8Array }
  | { readonly type: 'endStream'; readonly stream: number }
  | { readonly type: 'metrics' };

/** What a client says of itself. */
export interface Greeting {
  /** Whether the client would take over from a stand-in. */
  readonly mayHold: boolean;
  /** The binary version of the client. A process of a release before 0.9 does not say, and is refused. */
  readonly version?: number | undefined;
  /** Who the client is. */
  readonly client?: ClientInfo | undefined;
}

/** Which database a holder serves. */
export interface Identity {
  readonly clusterId: number;
  readonly storeId: number;
  /** Whether the holder hands the directory over to the first process that may hold it. */
  readonly isStandIn?: boolean | undefined;
}

/** A client's connection to the holder, in one of the two protocols. */
export interface Channel {
  readonly identity: Identity;
  /** @throws {TransportLostError}, or an error with the code and the message of the holder's. */
  ask(question: Question): Promise<unknown>;
}

/** The answer to `pull`. A stream that has ended has no message. */
export interface Pulled {
  readonly message: Uint8Array | undefined;
  readonly isCutOff: boolean;
}

/** Well above the largest request and the largest page. */
export const maxFrameBytes = 1024 * 1024 * 1024;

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
