import type { ActorHandler } from '@flotilla/actor';
import { type metapb, raft_cmdpb, type raft_serverpb, type schedulerpb } from '@flotilla/protocol';
import { type Logger, type Runtime, unreachable } from '@flotilla/runtime';
import { type SchedulerClient, SchedulerError, type SchedulerErrorCode } from '@flotilla/scheduler-client';
import type { Subscription } from 'rxjs';
import { adminCommand } from '../admin-command.ts';
import type { Reply } from '../reply.ts';
import { SplitAsker } from '../split/split-asker.ts';
import type { StoreLineage } from '../store-lineage.ts';
import { type MemberAsk, MemberCheck } from './member-check.ts';
import type { SchedulerMessage } from './message.ts';
import { SenderCheck } from './sender-check.ts';

/** The dependencies of the scheduler worker. */
export interface SchedulerWorkerOptions {
  readonly client: SchedulerClient;
  readonly lineage: StoreLineage;
  /** Whether there is room on the disk. */
  readonly mayWrite: () => boolean;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Called when the store was removed, or runs elsewhere: this process must stop acting as that store. */
  readonly onDismissed: (cause: SchedulerError) => void;
  /** Gives a command to this store's peer; nobody waits for the answer, the scheduler asks again until it sees it done. */
  readonly onCommand: (request: raft_cmdpb.RaftCmdRequest) => void;
  /** Gives a split to the peer that asked for its ids, with whoever waits for its outcome. */
  readonly onSplit: (request: raft_cmdpb.RaftCmdRequest, reply: Reply) => void;
  /** Has this store's peer split its region at the keys, in the middle without any. */
  readonly onSplitOrder: (regionId: number, epoch: metapb.RegionEpoch | undefined, keys: readonly Uint8Array[]) => void;
  /** Called for a peer of this store that is a member no more as of `epoch`. */
  readonly onNoMember: (ask: MemberAsk, epoch: metapb.RegionEpoch) => void;
  /** Takes a raft message again whose sender the scheduler knows as one of `members`. */
  readonly onVouched: (message: raft_serverpb.RaftMessage, members: readonly metapb.Peer[]) => void;
}

/** A heartbeat that takes longer than this has failed; the next one says the same. */
const heartbeatTimeoutMs = 5000;

/** Codes of refusals by the scheduler that are final for this store. */
const dismissals: ReadonlySet<SchedulerErrorCode> = new Set(['storeOutdated', 'storeTombstone']);

/** Talks to the scheduler for a store: heartbeats go out, what it asks for comes back as admin commands. */
export class SchedulerWorker implements ActorHandler<SchedulerMessage> {
  readonly #options: SchedulerWorkerOptions;
  readonly #subscription: Subscription;
  readonly #splits: SplitAsker;
  readonly #members: MemberCheck;
  readonly #senders: SenderCheck;
  #isStoreHeartbeatUnderWay = false;
  #isClosed = false;

  constructor(options: SchedulerWorkerOptions) {
    this.#options = options;
    this.#splits = new SplitAsker(options);
    this.#members = new MemberCheck(options);
    this.#senders = new SenderCheck(options);
    this.#subscription = options.client.regionHeartbeatResponses.subscribe((response) => {
      const request = toCommand(response);
      if (request !== undefined) options.onCommand(request);
      const { regionEpoch, regionId, splitRegion } = response;
      if (splitRegion !== undefined) options.onSplitOrder(regionId, regionEpoch, splitRegion.keys);
    });
  }

  handleBatch(messages: readonly SchedulerMessage[]): void {
    for (const message of messages) this.#handle(message);
  }

  close(): void {
    this.#isClosed = true;
    this.#subscription.unsubscribe();
    this.#splits.close();
    this.#members.close();
    this.#senders.close();
  }

  #handle(message: SchedulerMessage): void {
    switch (message.type) {
      case 'regionHeartbeat':
        this.#options.client.regionHeartbeat(message.request);
        return;
      case 'storeHeartbeat':
        void this.#storeHeartbeat(message.stats);
        return;
      case 'askMembership':
        void this.#members.ask(message.ask);
        return;
      case 'askSender':
        void this.#senders.ask(message.message);
        return;
      case 'askSplit':
        void this.#splits.ask(message.ask);
        return;
      case 'reportSplit':
        void this.#splits.report(message.regions);
        return;
      default:
        unreachable(message, 'scheduler message');
    }
  }

  /** A scheduler that cannot be reached stops nothing: regions go on without it. One that dismisses the store ends it. */
  async #storeHeartbeat(stats: schedulerpb.StoreStats): Promise<void> {
    if (this.#isStoreHeartbeatUnderWay) return;
    this.#isStoreHeartbeatUnderWay = true;
    const { client, lineage, logger, mayWrite, onDismissed, runtime } = this.#options;
    const controller = new AbortController();
    const timer = runtime.timers.after(heartbeatTimeoutMs, () => controller.abort());
    try {
      const told = await lineage.advance(mayWrite());
      await client.storeHeartbeat({ ...stats, lineage: told }, controller.signal);
      lineage.acknowledge(told);
    } catch (error) {
      if (this.#isClosed) return;
      if (error instanceof SchedulerError && dismissals.has(error.code)) onDismissed(error);
      else logger.warn('a store heartbeat failed', { error });
    } finally {
      timer.cancel();
      this.#isStoreHeartbeatUnderWay = false;
    }
  }
}

/** The admin command that an answer asks for; `undefined` when it asks for nothing. */
export function toCommand(response: schedulerpb.RegionHeartbeatResponse): raft_cmdpb.RaftCmdRequest | undefined {
  const admin = adminRequestOf(response);
  const { regionId, regionEpoch, targetPeer } = response;
  return admin === undefined ? undefined : adminCommand({ regionId, regionEpoch, peer: targetPeer }, admin);
}

function adminRequestOf(response: schedulerpb.RegionHeartbeatResponse): Partial<raft_cmdpb.AdminRequest> | undefined {
  const { AdminCmdType } = raft_cmdpb;
  const { changePeer, changePeerV2, mergeRegion, transferLeader } = response;
  if (changePeer?.peer !== undefined) return { cmdType: AdminCmdType.ChangePeer, changePeer };
  if (changePeerV2 !== undefined) return { cmdType: AdminCmdType.ChangePeerV2, changePeerV2 };
  if (transferLeader?.peer !== undefined) return { cmdType: AdminCmdType.TransferLeader, transferLeader };
  if (mergeRegion?.target !== undefined) {
    return { cmdType: AdminCmdType.PrepareMerge, prepareMerge: { target: mergeRegion.target } };
  }
  return undefined;
}
