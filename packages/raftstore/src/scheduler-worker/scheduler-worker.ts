import type { ActorHandler } from '@flotilla/actor';
import type { metapb, raft_cmdpb, raft_serverpb, schedulerpb } from '@flotilla/protocol';
import { Deadline, type Logger, type Runtime, unreachable } from '@flotilla/runtime';
import { type SchedulerClient, SchedulerError, type SchedulerErrorCode } from '@flotilla/scheduler-client';
import type { Subscription } from 'rxjs';
import type { Reply } from '../reply.ts';
import { SplitAsker } from '../split/split-asker.ts';
import type { StoreLineage } from '../store-lineage.ts';
import type { StoreVersion } from '../store-version.ts';
import { type MemberAsk, MemberCheck } from './member-check.ts';
import type { SchedulerMessage } from './message.ts';
import { SenderCheck } from './sender-check.ts';

/** The dependencies of the scheduler worker. */
export interface SchedulerWorkerOptions {
  readonly client: SchedulerClient;
  readonly lineage: StoreLineage;
  readonly version: StoreVersion;
  /** Whether there is room on the disk. */
  readonly mayWrite: () => boolean;
  readonly isDiskSick: () => boolean;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Called when the store was removed, or runs elsewhere: this process must stop acting as that store. */
  readonly onDismissed: (cause: SchedulerError) => void;
  /** Takes the answer to a region's heartbeat. An order in the answer may be lost: the scheduler repeats it. */
  readonly onAnswer: (answer: schedulerpb.RegionHeartbeatResponse) => void;
  /** Gives a split to the peer that asked for its ids, with whoever waits for its outcome. */
  readonly onSplit: (request: raft_cmdpb.RaftCmdRequest, reply: Reply) => void;
  /** Called for a peer of this store that is a member no more as of `epoch`. */
  readonly onNoMember: (ask: MemberAsk, epoch: metapb.RegionEpoch) => void;
  /** Takes a raft message again whose sender the scheduler knows as one of `members`. */
  readonly onVouched: (message: raft_serverpb.RaftMessage, members: readonly metapb.Peer[]) => void;
}

/** A heartbeat that takes longer than this has failed; the next one says the same. */
const heartbeatTimeoutMs = 5000;

/** Codes of refusals by the scheduler that are final for this store. */
const dismissals: ReadonlySet<SchedulerErrorCode> = new Set(['storeOutdated', 'storeTombstone']);

/** Talks to the scheduler for a store: heartbeats go out, what it asks for comes back as orders. */
export class SchedulerWorker implements ActorHandler<SchedulerMessage> {
  readonly #options: SchedulerWorkerOptions;
  readonly #subscription: Subscription;
  readonly #splits: SplitAsker;
  readonly #members: MemberCheck;
  readonly #senders: SenderCheck;
  /** Store heartbeats that wait for their lineage to be written. */
  #heartbeatsAtDisk = 0;
  #isStoreHeartbeatUnderWay = false;
  #isAdvancing = false;
  #isClosed = false;

  constructor(options: SchedulerWorkerOptions) {
    this.#options = options;
    this.#splits = new SplitAsker(options);
    this.#members = new MemberCheck(options);
    this.#senders = new SenderCheck(options);
    this.#subscription = options.client.regionHeartbeatResponses.subscribe(options.onAnswer);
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
        if (this.#options.version.isBehind) void this.#advanceVersion(message.stats);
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

  /** Runs beside the heartbeat, which must not wait for it. The cluster waits for a new mark, so another heartbeat tells of one at once. */
  async #advanceVersion(stats: schedulerpb.StoreStats): Promise<void> {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    const { logger, runtime, version } = this.#options;
    using deadline = new Deadline(runtime, { timeoutMs: heartbeatTimeoutMs });
    try {
      if ((await version.advance(deadline.signal)) && !this.#isClosed) await this.#storeHeartbeat(stats);
    } catch (error) {
      // The heartbeat warns of a scheduler that does not answer.
      const isOfScheduler = error instanceof SchedulerError || deadline.signal.aborted;
      if (!this.#isClosed && !isOfScheduler) logger.warn('the directory cannot be marked with a new format', { error });
    } finally {
      this.#isAdvancing = false;
    }
  }

  /**
   * A scheduler that cannot be reached stops nothing: regions go on without it. One that dismisses the store ends it. While the disk is sick,
   * heartbeats write nothing, and pass the one that waits for the disk.
   *
   * Invariant: one heartbeat at a time is sent, because the scheduler would take an older lineage after a newer one for that of a copy.
   */
  async #storeHeartbeat(stats: schedulerpb.StoreStats): Promise<void> {
    const { client, isDiskSick, lineage, logger, mayWrite, onDismissed, runtime, version } = this.#options;
    if (this.#isStoreHeartbeatUnderWay || (this.#heartbeatsAtDisk > 0 && !isDiskSick())) return;
    let isSending = false;
    this.#heartbeatsAtDisk += 1;
    try {
      const told = await lineage.advance(mayWrite() && !isDiskSick());
      // The next heartbeat tells the new number.
      if (this.#isStoreHeartbeatUnderWay) return;
      isSending = true;
      this.#heartbeatsAtDisk -= 1;
      this.#isStoreHeartbeatUnderWay = true;
      using deadline = new Deadline(runtime, { timeoutMs: heartbeatTimeoutMs });
      await client.storeHeartbeat({ ...stats, ...version.fields, lineage: told }, deadline.signal);
      lineage.acknowledge(told);
    } catch (error) {
      if (this.#isClosed) return;
      if (error instanceof SchedulerError && dismissals.has(error.code)) onDismissed(error);
      else logger.warn('a store heartbeat failed', { error });
    } finally {
      if (isSending) this.#isStoreHeartbeatUnderWay = false;
      else this.#heartbeatsAtDisk -= 1;
    }
  }
}
