import type { AppSchedule } from '../app-schedule.ts';
import type { Instance, InstanceId } from '../instance.ts';
import type { HeldPoll } from '../registry/poll-board.ts';
import type { Answer } from '../wire/answer.ts';
import type { DiscoveryRequest } from '../wire/discovery-request.ts';

/** Takes the answer to a request, once. */
export type Reply = (answer: Answer) => void;

/** A request that somebody waits for; a poll is remembered here while it is held, so that it can be given up. */
export interface PendingRequest {
  readonly request: DiscoveryRequest;
  readonly reply: Reply;
  isAbandoned: boolean;
  held?: HeldPoll<PendingRequest>;
}

/** Everything that a node reacts to. */
export type NodeMessage =
  | { readonly type: 'request'; readonly pending: PendingRequest }
  /** The sender of a request has disconnected. */
  | { readonly type: 'abandoned'; readonly pending: PendingRequest }
  /** All that a peer holds, read at the start. */
  | { readonly type: 'copied'; readonly instances: readonly Instance[]; readonly wallMs: number | undefined }
  /** A peer holds a newer version of an instance. */
  | { readonly type: 'newer'; readonly instance: Instance; readonly wallMs: number | undefined }
  /** A peer knows of a later cancel. */
  | { readonly type: 'cancelled'; readonly id: InstanceId; readonly cancelledAt: bigint }
  /** The peers were read as far as they answered: the node registers itself. */
  | { readonly type: 'synced' }
  /** The zone schedules of all apps. */
  | { readonly type: 'schedules'; readonly schedules: readonly AppSchedule[] }
  /** A timer is due. */
  | { readonly type: 'openReads' | 'renewOwn' | 'evict' | 'recount' | 'probe' | 'endPolls' }
  /** The node leaves: it cancels its own instance and answers the held polls. */
  | { readonly type: 'leave' };
