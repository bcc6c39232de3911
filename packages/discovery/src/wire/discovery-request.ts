import type { Instance, InstanceId, InstanceStatus } from '../instance.ts';
import type { Metadata } from './metadata.ts';

/** Where a change came from, which decides to whom it goes on. */
export interface Origin {
  /** Came from a node of the own zone, which has told everybody. */
  readonly isReplica: boolean;
  /** Came from a node, of this or another zone, and not from a client. */
  readonly isFromZone: boolean;
}

/** An instance's process registers it, or a node tells of that. Timestamps are 0 where none was given. */
export interface RegisterRequest extends Omit<Instance, 'renewTimestamp' | 'latestTimestamp'>, Origin {
  readonly type: 'register';
  /** How long ago the instance was last heard of, where a node tells of it late. */
  readonly idleMs: number;
}

/** An instance's process is alive. */
export interface RenewRequest extends InstanceId, Origin {
  readonly type: 'renew';
  /** The version that the sender holds; 0 where it does not say. */
  readonly dirtyTimestamp: bigint;
  readonly idleMs: number;
}

/** An instance leaves. */
export interface CancelRequest extends InstanceId, Origin {
  readonly type: 'cancel';
  /** The region as the sender knows it; empty when not given. */
  readonly region: string;
  /** When it was cancelled; 0 for now. */
  readonly cancelledAt: bigint;
}

/** The change that a set makes to one instance. */
export interface SetChange {
  readonly hostname: string;
  readonly status: InstanceStatus | undefined;
  readonly metadata: Metadata | undefined;
}

/** Changes instances of an app in one zone from outside their processes: all of them or none. */
export interface SetRequest extends Origin {
  readonly type: 'set';
  /** The region as the sender knows it; empty when not given. */
  readonly region: string;
  readonly env: string;
  readonly appid: string;
  readonly zone: string;
  readonly changes: readonly SetChange[];
  /** When it was set; 0 for now. */
  readonly setAt: bigint;
}

/** Sets or removes an operator's override of an instance's status. */
export interface OverrideRequest extends InstanceId, Origin {
  readonly type: 'override';
  readonly status: InstanceStatus | undefined;
}

/** A change of what the registry holds. */
export type WriteRequest = RegisterRequest | RenewRequest | CancelRequest | SetRequest | OverrideRequest;

/** Lists instances of apps. */
export interface FetchRequest {
  readonly type: 'fetch';
  readonly env: string;
  readonly appids: readonly string[];
  /** Bits of `instanceStatus`. */
  readonly statuses: number;
  /** All zones when empty. */
  readonly zone: string;
  /** Whether the answer is that one app's, or has each app under its name. */
  readonly isSingle: boolean;
}

/** An app that is polled for, and the timestamp of the list that the poller has. */
export interface PolledApp {
  readonly appid: string;
  readonly known: bigint;
}

/** Waits for a change of any of some apps. */
export interface PollRequest {
  readonly type: 'poll';
  readonly env: string;
  readonly apps: readonly PolledApp[];
  readonly zone: string;
  /** The name of the poller. */
  readonly poller: string;
  /** Whether the poller accepts deltas in place of whole lists. */
  readonly takesDeltas: boolean;
  readonly isSingle: boolean;
}

/** Everything that a node can be asked. */
export type DiscoveryRequest =
  | WriteRequest
  | FetchRequest
  | PollRequest
  | { readonly type: 'fetchAll' }
  | { readonly type: 'nodes' }
  | { readonly type: 'batch'; readonly requests: readonly WriteRequest[] };
