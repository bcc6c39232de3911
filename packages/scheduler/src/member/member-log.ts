import { type Engine, logEntryKey, RaftLogStore, type WriteBatch } from '@flotilla/engine';
import { eraftpb, type schedulerpb } from '@flotilla/protocol';
import {
  type ConfState,
  type Entry,
  fromWireEntry,
  type HardState,
  type LogGap,
  MemoryStorage,
  type Message,
  type RaftStorage,
  type Snapshot,
  type SnapshotMetadata,
  toWireEntry,
} from '@flotilla/raft';
import { assert, unpooled } from '@flotilla/runtime';
import { decodeJson, encodeJson, encodeNumber, layoutKeys, replicatedLayoutVersion } from '../data-layout.ts';
import { encodeMember } from './member-record.ts';
import { replayChanges, stateRange } from './state-changes.ts';

/** A member's local, unreplicated record, stored as JSON. */
export interface OwnRecord {
  readonly memberId: number;
  /** The cluster that has invited the member. A member that restarts before it has got the state knows its cluster only from this. */
  readonly invitedTo?: number | undefined;
  /**
   * The log begins behind this entry. The state on disk has all that came up to there, and may have some of what came after: the log
   * is applied again from there on, which ends in the same state, as entries hold nothing but puts and deletes.
   */
  readonly base: SnapshotMetadata;
  /** The last change of membership that is known to be committed. After a restart nobody campaigns before it is applied again. */
  readonly lastChange: number;
}

/** `01 10`: no key of the state begins with the byte 1, nor does any record of a raft log with these two. */
const ownRecordKey = Uint8Array.of(1, 0x10);

/** The number under which `RaftLogStore`, which keeps the logs of many regions, has this one. */
const groupId = 1;

/** Entries that stay when the log is cut, for members that lag; one that lags more gets the whole state. */
const keptEntries = 1000;
/** The log is cut when it has grown to twice as many entries, or to so many bytes. */
const mostBytes = 32 * 1024 * 1024;

/**
 * A member's raft log, stored in the same database as the applied state and mirrored in memory. It is compacted often to keep it
 * short. The caller performs the storage work in order, with appends and applies running side by side.
 */
export class MemberLog implements RaftStorage {
  readonly #engine: Engine;
  readonly #store: RaftLogStore;
  readonly #memory = new MemoryStorage();
  #record: OwnRecord;
  #hardState: HardState = { term: 0, vote: 0, commit: 0 };
  #bytes = 0;
  /** Gives a snapshot of the state, or undefined while it is being made. */
  offer: () => Snapshot | undefined = () => undefined;

  private constructor(engine: Engine, record: OwnRecord) {
    this.#engine = engine;
    this.#store = new RaftLogStore(engine);
    this.#record = record;
    this.#memory.applySnapshot({ data: new Uint8Array(0), metadata: record.base });
  }

  /**
   * The log in a member's database; undefined when the database belongs to no member yet.
   *
   * @throws {SchedulerDataError} with code `schedulerDataCorrupted`, or `CorruptedRecordError`.
   */
  static async open(engine: Engine): Promise<MemberLog | undefined> {
    const record = decodeJson(await engine.get(ownRecordKey), 'the record of the member') as OwnRecord | undefined;
    if (record === undefined) return undefined;
    const log = new MemberLog(engine, record);
    await log.#load();
    return log;
  }

  /**
   * Begins the log of a member that knows of `members`, itself among them. The first member's state is what the database holds; that of
   * any other comes from the leading one.
   */
  static async begin(
    engine: Engine,
    memberId: number,
    members: readonly schedulerpb.Member[],
    invitedTo?: number,
  ): Promise<MemberLog> {
    const isFirst = members.length === 1;
    const confState = { ...noMembers, voters: isFirst ? [memberId] : [] };
    const start = isFirst ? 1 : 0;
    const log = new MemberLog(engine, {
      memberId,
      invitedTo,
      base: { index: start, term: start, confState },
      lastChange: start,
    });
    const batch = engine.batch();
    if ((await engine.get(layoutKeys.version)) !== undefined || !isFirst) {
      batch.put(layoutKeys.version, encodeNumber(replicatedLayoutVersion));
    }
    for (const member of members) batch.put(layoutKeys.member(member.memberId), encodeMember(member));
    log.#putRecord(batch, log.#record);
    log.#setHardState(batch, { term: start, vote: 0, commit: start }, start);
    await engine.write(batch, { sync: true });
    return log;
  }

  get memberId(): number {
    return this.#record.memberId;
  }

  get invitedTo(): number | undefined {
    return this.#record.invitedTo;
  }

  /** The position at which the log begins. The state on disk includes at least all entries up to it. */
  get base(): SnapshotMetadata {
    return this.#record.base;
  }

  initialState(): { readonly hardState: HardState; readonly confState: ConfState } {
    return this.#memory.initialState();
  }

  entries(low: number, high: number, maxBytes: number): readonly Entry[] | LogGap {
    return this.#memory.entries(low, high, maxBytes);
  }

  term(index: number): number | LogGap {
    return this.#memory.term(index);
  }

  firstIndex(): number {
    return this.#memory.firstIndex();
  }

  lastIndex(): number {
    return this.#memory.lastIndex();
  }

  snapshot(): Snapshot | undefined {
    return this.offer();
  }

  /** Makes durable what the core wants stored: entries, and a term and vote unless all are zero. */
  async append(works: readonly Pick<Message, 'term' | 'vote' | 'commit' | 'entries'>[]): Promise<void> {
    const batch = this.#engine.batch();
    let { lastIndex, state } = { lastIndex: this.lastIndex(), state: this.#hardState };
    let mustSync = false;
    for (const { commit, entries, term, vote } of works) {
      const first = entries[0];
      if (first !== undefined) {
        const payloads = entries.map((entry) => eraftpb.Entry.encode(toWireEntry(entry)));
        for (const payload of payloads) this.#bytes += payload.length;
        this.#store.appendEntries(batch, groupId, first.index, payloads, lastIndex);
        lastIndex = first.index + entries.length - 1;
        mustSync = true;
      }
      if (term === 0) continue;
      mustSync ||= term !== state.term || vote !== state.vote;
      state = { term, vote, commit };
    }
    this.#setHardState(batch, state, lastIndex);
    await this.#engine.write(batch, { sync: mustSync });
    for (const { entries } of works)
      this.#memory.append(entries.map((entry) => ({ ...entry, data: unpooled(entry.data) })));
  }

  /** Replaces log and state by a snapshot, in one synced write. */
  async install(snapshot: Snapshot, { term, vote, commit }: HardState): Promise<void> {
    const batch = this.#engine.batch();
    for await (const pairs of this.#engine.iterate(stateRange)) for (const { key } of pairs) batch.delete(key);
    replayChanges(snapshot.data, batch);
    const record = { ...this.#record, base: snapshot.metadata, lastChange: snapshot.metadata.index };
    this.#putRecord(batch, record);
    this.#deleteEntries(batch, this.firstIndex(), this.lastIndex());
    const state = term === 0 ? { ...this.#hardState, commit: snapshot.metadata.index } : { term, vote, commit };
    this.#setHardState(batch, state, snapshot.metadata.index);
    await this.#engine.write(batch, { sync: true });
    this.#record = record;
    this.#bytes = 0;
    this.#memory.applySnapshot({ data: new Uint8Array(0), metadata: snapshot.metadata });
  }

  /** Adds to `batch`, which is to be synced, that the change of membership at `index` is committed. */
  noteChange(batch: WriteBatch, index: number): void {
    this.#record = { ...this.#record, lastChange: index };
    this.#putRecord(batch, this.#record);
  }

  /** Whether the log should be cut, with `applied` as the last entry whose changes the state has. */
  isLong(applied: number): boolean {
    return applied - this.base.index >= 2 * keptEntries || (this.#bytes > mostBytes && applied > this.base.index);
  }

  /** Cuts the log; `confStateAt` tells the members as of an entry. */
  async cut(applied: number, confStateAt: (index: number) => ConfState): Promise<void> {
    const index = this.#bytes > mostBytes ? applied : applied - keptEntries;
    const term = this.term(index);
    assert(typeof term === 'number', 'the log is cut within its bounds', { index });
    // What has been applied so far must be durable before anything says so.
    await this.#engine.write(this.#engine.batch(), { sync: true });
    const batch = this.#engine.batch();
    const record = { ...this.#record, base: { index, term, confState: confStateAt(index) } };
    this.#putRecord(batch, record);
    this.#deleteEntries(batch, this.firstIndex(), index);
    await this.#engine.write(batch, { sync: true });
    this.#record = record;
    this.#bytes = 0;
    this.#memory.compact(index);
  }

  async #load(): Promise<void> {
    const { index } = this.base;
    const { lastIndex, state } = await this.#store.verifyRegion(groupId, index + 1);
    const payloads = this.#store.entriesSync(groupId, index + 1, lastIndex + 1, Number.POSITIVE_INFINITY);
    this.#memory.append(payloads.map((payload) => fromWireEntry(eraftpb.Entry.decode(payload))));
    const { term, vote, commit } = state?.hardState ?? this.#hardState;
    this.#hardState = { term, vote, commit: Math.max(commit, this.#record.lastChange) };
    this.#memory.setHardState(this.#hardState);
  }

  #setHardState(batch: WriteBatch, hardState: HardState, lastIndex: number): void {
    this.#store.putState(batch, groupId, { hardState, lastIndex, lastTerm: 0 });
    this.#hardState = hardState;
    this.#memory.setHardState(hardState);
  }

  #putRecord(batch: WriteBatch, record: OwnRecord): void {
    batch.put(ownRecordKey, encodeJson(record));
  }

  #deleteEntries(batch: WriteBatch, first: number, last: number): void {
    for (let index = first; index <= last; index += 1) batch.delete(logEntryKey(groupId, index));
  }
}

const noMembers: ConfState = { voters: [], votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
