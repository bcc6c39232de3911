import { type CompactionDebt, type FlowController, operationOverheadBytes, type WriteFlow } from '@flotilla/engine';
import { eraftpb, type metapb, type raft_cmdpb, type raft_serverpb } from '@flotilla/protocol';
import type { Clock, Timers } from '@flotilla/runtime';
import { failed, serverIsBusy } from '../region-error.ts';
import type { Reply } from '../reply.ts';
import { Allowance } from './allowance.ts';
import { FairShare } from './fair-share.ts';
import { WaitingWrites } from './waiting-writes.ts';
import { WriteLimit } from './write-limit.ts';

/** Calls of a machine up to this size are never paced: among them are those that keep leases and locks alive. */
const smallCallBytes = 1024;
/** A write that is expected to wait longer is refused at once, so that its client knows that the write had no effect. */
const expectedWaitMs = 4_000;
/** A write that has waited this long is refused, before a client with default timeouts gives up with an unknown outcome. */
const maxWaitMs = 8_000;
/** How long a follower's limit holds. A follower that is down, or whose disk hangs, acknowledges nothing and so slows nobody down. */
const followerLimitLifeMs = 5_000;
/** The lane and the source of bulk writes. No region and no store has this id. */
const bulk = 0;
/** Compactions change the limit about this often. */
const retryAfterMs = 500;
const overloadReason = 'writes arrive faster than the kv database can compact them';

/** The parts of the store that flow control uses. */
export interface FlowControlOptions {
  readonly storeId: number;
  readonly runtime: { readonly clock: Clock; readonly timers: Pick<Timers, 'after'> };
  /** Of the kv database. Without it the store heeds only its followers' limits. */
  readonly flow: WriteFlow | undefined;
  /** Bytes of writes that may wait. */
  readonly maxWaitingBytes: number;
  /** The members of a region that this store leads; `undefined` for any other region. */
  readonly membersOfLed: (regionId: number) => readonly metapb.Peer[] | undefined;
}

/** What flow control reports among the store's metrics. */
export interface FlowStats {
  /** Estimated bytes that compactions of the kv database have to read until its level 0 has been emptied. */
  readonly compactionDebtBytes: number;
  /** Tables in level 0 of the kv database. LevelDB stops all writes at 12. */
  readonly levelZeroTables: number;
  /** Bytes a second that the kv database may take; 0 while there is no limit. */
  readonly writeLimitBytesPerSecond: number;
  /** Write commands that had to wait, for this store's limit or for that of a follower. */
  readonly pacedWrites: number;
  /** Bytes of the writes that wait now. */
  readonly pacedWriteBytes: number;
}

/**
 * Paces the writes of a store by the compaction debt of its kv database, and by that of its followers.
 *
 * Clients' writes wait before they are proposed, so nothing that is in the log, no raft message and no read waits behind them. The
 * store's limit is divided among its sources of writes: its own leaders, its bulk writes, and the leaders on each other store, which
 * learn their share from the acknowledgements of their entries.
 */
export class FlowControl implements FlowController {
  readonly #options: FlowControlOptions;
  readonly #limit = new WriteLimit();
  readonly #shares = new FairShare();
  readonly #bulkAllowance = new Allowance();
  /** What the leaders of this store may write to each store that has a limit, this store included. */
  readonly #allowances = new Map<number, Allowance>();
  readonly #waiting: WaitingWrites;
  /** Bytes a second for each source. */
  #share = Number.POSITIVE_INFINITY;
  #pacedWrites = 0;

  constructor(options: FlowControlOptions) {
    this.#options = options;
    this.#waiting = new WaitingWrites(options.runtime, maxWaitMs);
  }

  start(): void {
    this.#options.flow?.control(this);
  }

  /** Refuses the commands that wait, and lets bulk writes run freely. */
  close(): void {
    this.#options.flow?.control(undefined);
    this.#waiting.clear();
  }

  /** Calls `pass` when a client's command may be proposed, which is mostly at once, or else refuses the command. */
  admit(request: raft_cmdpb.RaftCmdRequest, reply: Reply, pass: () => void): void {
    const regionId = request.header?.regionId ?? 0;
    const bytes = this.#allowances.size > 0 || this.#waiting.hasLane(regionId) ? pacedBytesOf(request) : 0;
    // A store that does not lead the region says so at once.
    const members = bytes > 0 ? this.#options.membersOfLed(regionId) : undefined;
    if (members === undefined) {
      pass();
      return;
    }
    const allowances = members.flatMap(({ storeId }) => this.#allowances.get(storeId) ?? []);
    const giveUp = (): void => reply(failed(serverIsBusy(overloadReason, retryAfterMs)));
    const countAndPass = (): void => {
      this.#shares.count(this.#options.storeId, bytes);
      pass();
    };
    if (this.#isOverloaded(regionId, allowances)) giveUp();
    else if (this.#waiting.add(regionId, { bytes, allowances, pass: countAndPass, giveUp })) this.#pacedWrites += 1;
  }

  /** Takes note of a message from another store: of the entries that a leader sends, and of the limit that a follower asks for. */
  received({ fromPeer, message, writeLimit }: raft_serverpb.RaftMessage): void {
    if (fromPeer === undefined || message === undefined) return;
    if (message.msgType === eraftpb.MessageType.MsgAppendResponse) {
      this.#setLimit(fromPeer.storeId, writeLimit?.bytesPerSecond || Number.POSITIVE_INFINITY, followerLimitLifeMs);
    } else if (Number.isFinite(this.#share)) {
      for (const { data } of message.entries) this.#shares.count(fromPeer.storeId, data.length);
    }
  }

  /** Adds this store's limit to a message that acknowledges entries. */
  withLimit(message: raft_serverpb.RaftMessage): raft_serverpb.RaftMessage {
    if (!Number.isFinite(this.#share) || message.message?.msgType !== eraftpb.MessageType.MsgAppendResponse) {
      return message;
    }
    return { ...message, writeLimit: { bytesPerSecond: Math.ceil(this.#share) } };
  }

  measured(debt: CompactionDebt): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    this.#limit.update(debt, nowMs);
    this.#share = this.#limit.bytesPerSecond * this.#shares.shareAt(nowMs);
    this.#bulkAllowance.limit(this.#share, nowMs);
    this.#setLimit(this.#options.storeId, this.#share, Number.POSITIVE_INFINITY);
  }

  payForBulkWrite(bytes: number): Promise<void> {
    this.#shares.count(bulk, bytes);
    return new Promise((pass) => this.#waiting.add(bulk, { bytes, allowances: [this.#bulkAllowance], pass }));
  }

  stats(): FlowStats {
    const debt = this.#options.flow?.debt;
    const { bytesPerSecond } = this.#limit;
    return {
      compactionDebtBytes: debt?.debtBytes ?? 0,
      levelZeroTables: debt?.levelZeroTables ?? 0,
      writeLimitBytesPerSecond: Number.isFinite(bytesPerSecond) ? Math.ceil(bytesPerSecond) : 0,
      pacedWrites: this.#pacedWrites,
      pacedWriteBytes: this.#waiting.bytes,
    };
  }

  /** An allowance stays while it has a limit or writes wait, because waiting writes refer to it. */
  #setLimit(storeId: number, bytesPerSecond: number, lifeMs: number): void {
    const isLimited = Number.isFinite(bytesPerSecond);
    if (isLimited && !this.#allowances.has(storeId)) this.#allowances.set(storeId, new Allowance());
    this.#allowances.get(storeId)?.limit(bytesPerSecond, this.#options.runtime.clock.monotonicMs(), lifeMs);
    if (!isLimited && this.#waiting.bytes === 0) this.#allowances.delete(storeId);
  }

  /** The first write of a region has its turn soon, however much waits for other regions. */
  #isOverloaded(regionId: number, allowances: readonly Allowance[]): boolean {
    const { bytes } = this.#waiting;
    if (bytes >= this.#options.maxWaitingBytes) return true;
    if (!this.#waiting.hasLane(regionId)) return false;
    const nowMs = this.#options.runtime.clock.monotonicMs();
    return allowances.some((allowance) => bytes * 1_000 > allowance.rateAt(nowMs) * expectedWaitMs);
  }
}

/** What a command adds to the write buffer, roughly; 0 for a command that is never paced. */
function pacedBytesOf({ requests }: raft_cmdpb.RaftCmdRequest): number {
  let bytes = 0;
  for (const { call, delete: remove, put } of requests) {
    if (put !== undefined) bytes += put.key.length + put.value.length + operationOverheadBytes;
    if (remove !== undefined) bytes += remove.key.length + operationOverheadBytes;
    if (call !== undefined && !call.isRead && call.payload.length > smallCallBytes) bytes += call.payload.length;
  }
  return bytes;
}
