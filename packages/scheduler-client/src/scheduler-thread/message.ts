import type { LeadHistory, metapb, schedulerpb } from '@flotilla/protocol';
import type { CertificatePlace, LogLevel } from '@flotilla/runtime';
import type { GrpcSchedulerClientConfig } from '../remote/grpc-client-config.ts';
import type { RosterFields, SchedulerClient } from '../scheduler-client.ts';
import type { SchedulerErrorCode } from '../scheduler-error.ts';

/** The startup data of the thread. */
export interface SchedulerThreadData {
  readonly endpoints: readonly string[];
  readonly config: GrpcSchedulerClientConfig;
  /** The cluster that an earlier thread learned of; without it, the thread learns it before it is ready. */
  readonly clusterId: number | undefined;
  /** Lines below it are not sent. */
  readonly logLevel: LogLevel;
  /** Where the thread finds its certificates, in a cluster that has them. */
  readonly certificates?: CertificatePlace | undefined;
}

/** A call to the scheduler: a method of `SchedulerClient` and its arguments. */
export type SchedulerCall =
  | { readonly type: 'bootstrap'; readonly store: metapb.Store; readonly region: metapb.Region }
  | { readonly type: 'isBootstrapped' }
  | { readonly type: 'allocId'; readonly storeAddress?: string | undefined }
  | { readonly type: 'allocateTimestamps'; readonly count: number }
  | { readonly type: 'getGcSafePoint' }
  | { readonly type: 'updateGcSafePoint'; readonly safePoint: number }
  | { readonly type: 'getLeadHistory' }
  | { readonly type: 'getVersionLifetime' }
  | { readonly type: 'changeVersionLifetime'; readonly lifetimeMs: number }
  | { readonly type: 'putStore'; readonly store: metapb.Store }
  | { readonly type: 'getStore'; readonly storeId: number }
  | { readonly type: 'getAllStores' }
  | { readonly type: 'roster'; readonly request: RosterFields }
  | { readonly type: 'getRegion'; readonly key: Uint8Array }
  | { readonly type: 'getRegionById'; readonly regionId: number }
  | {
      readonly type: 'scanRegions';
      readonly startKey: Uint8Array;
      readonly endKey: Uint8Array;
      readonly limit: number;
    }
  | { readonly type: 'askSplit'; readonly region: metapb.Region; readonly count: number }
  | { readonly type: 'reportSplit'; readonly regions: readonly metapb.Region[] }
  | { readonly type: 'storeHeartbeat'; readonly stats: schedulerpb.StoreStats };

/** The result type of each call. */
export type SchedulerAnswers = {
  readonly [Type in SchedulerCall['type']]: Awaited<ReturnType<Required<SchedulerClient>[Type]>>;
};

/** The answer to any call but `roster` and `getLeadHistory`. */
export type SchedulerAnswer = SchedulerAnswers[Exclude<keyof SchedulerAnswers, 'roster' | 'getLeadHistory'>];

/** A `SchedulerError` as it crosses. */
export interface PlainSchedulerError {
  readonly code: SchedulerErrorCode;
  readonly message: string;
}

/** A message from the client to its thread. */
export type ToSchedulerThread =
  | { readonly type: 'call'; readonly id: number; readonly call: SchedulerCall }
  /** Nobody waits for the answer any more. */
  | { readonly type: 'cancel'; readonly id: number }
  | { readonly type: 'heartbeats'; readonly heartbeats: readonly schedulerpb.RegionHeartbeatRequest[] }
  | { readonly type: 'ping' }
  /** Close the connection. */
  | { readonly type: 'close' };

/** A message from the thread to its client. */
export type FromSchedulerThread =
  /** Calls and heartbeats are taken from now on. */
  | { readonly type: 'ready'; readonly clusterId: number }
  /** No scheduler was reached within `connectTimeoutMs`; the thread goes on trying. */
  | { readonly type: 'unreached'; readonly error: PlainSchedulerError }
  /** The schedulers cannot be used, and trying again does not help. */
  | { readonly type: 'refused'; readonly error: PlainSchedulerError }
  | { readonly type: 'answered'; readonly id: number; readonly answer: Exclude<SchedulerAnswer, void> | undefined }
  /** The answer to `roster`. It is a message of its own, because released programs know all the types of an `answered` one. */
  | { readonly type: 'roster'; readonly id: number; readonly answer: schedulerpb.RosterResponse | undefined }
  /** The answer to `getLeadHistory`, for the same reason. */
  | { readonly type: 'leadHistory'; readonly id: number; readonly answer: LeadHistory }
  | { readonly type: 'failed'; readonly id: number; readonly error: PlainSchedulerError }
  /** The last batch of heartbeats is in the queue of the thread's stream. */
  | { readonly type: 'taken' }
  | { readonly type: 'responses'; readonly responses: readonly schedulerpb.RegionHeartbeatResponse[] }
  | { readonly type: 'log'; readonly level: LogLevel; readonly message: string; readonly fields: PlainLogFields }
  /** The addresses of the scheduler have changed; a thread that replaces this one begins with them. */
  | { readonly type: 'endpoints'; readonly endpoints: readonly string[] }
  | { readonly type: 'pong' }
  | { readonly type: 'closed' };

/** Fields of a log line that any thread can read. */
export type PlainLogFields = Readonly<Record<string, string | number | boolean>>;
