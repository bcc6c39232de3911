// What the leader of a group does on its own: it has snapshots stored, upgrades the group, and removes deleted instances.
//
// A snapshot begins with a mark in the log, at which every replica encodes the instance. The leader then proposes its own bytes in pieces.
//
// Invariants:
// - An instance has one snapshot under way at most, whose pieces are proposed one after the other, all in one term.
// - While the group is sealed, the leader proposes no command.
import { machinepb } from '@flotilla/protocol';
import type { MachineLeadership, RegionMachineHost } from '@flotilla/raftstore';
import { runBounded, untilAborted } from '@flotilla/runtime';
import { limits } from '../limits.ts';
import type { GroupRecords, Journal } from './group-records.ts';
import type { GroupVersions } from './group-versions.ts';

const { Answer, Entry, Outcome, SnapshotPiece } = machinepb;

const pieceBytes = 512 * 1024;
/** A journal is replaced when it is as large as the snapshot, and at least this large. So a command pays for a bounded share of a snapshot. */
const leastJournalBytes = 256 * 1024;
/** It is also replaced after this time, and a millisecond more for so many bytes of the snapshot. */
const journalAge = { leastMs: 2_000, bytesPerMs: 20 };
const maxUnderWay = 256;
/** The pause before a state that could not be stored is tried again. */
const failurePauseMs = 60_000;

/** An instance as it was encoded at its mark. */
export interface MarkedInstance {
  readonly position: number;
  readonly snapshot: machinepb.Snapshot;
  readonly digest: Uint8Array;
}

/** The periodic work of a group's leader. */
export class GroupUpkeep {
  readonly #host: RegionMachineHost;
  readonly #records: GroupRecords;
  readonly #versions: GroupVersions;
  /** The terms of this replica's own proposals. */
  readonly #terms = new WeakMap<Uint8Array, number>();
  /** By the ids of their instances. */
  readonly #underWay = new Map<string, Promise<void>>();
  readonly #marked = new Map<string, MarkedInstance>();
  readonly #pausedUntilMs = new Map<string, number>();
  #upgradingIn: number | undefined;
  #upgradePausedUntilMs = 0;
  #stop: { readonly term: number; readonly signal: AbortSignal } | undefined;

  constructor(host: RegionMachineHost, records: GroupRecords, versions: GroupVersions) {
    this.#host = host;
    this.#records = records;
    this.#versions = versions;
  }

  /** The term for which this replica has proposed a payload; `undefined` for the payload of a client. */
  termOf(payload: Uint8Array): number | undefined {
    return this.#terms.get(payload);
  }

  isUpgrading({ term }: MachineLeadership): boolean {
    return this.#upgradingIn === term;
  }

  isStopping({ term }: MachineLeadership): boolean {
    return this.#stop?.term === term && !this.#stop.signal.aborted;
  }

  /** Takes an instance as of its mark, or `undefined` if it cannot be stored. Returns whether this replica has asked for it. */
  marked(id: string, instance: MarkedInstance | undefined): boolean {
    if (!this.#underWay.has(id)) return false;
    if (instance === undefined) this.#pausedUntilMs.set(id, this.#nowMs() + failurePauseMs);
    else this.#marked.set(id, instance);
    return true;
  }

  tick(leadership: MachineLeadership): void {
    this.considerUpgrade(leadership);
    const { term } = leadership;
    const nowMs = this.#nowMs();
    for (const [id, untilMs] of this.#pausedUntilMs) if (untilMs <= nowMs) this.#pausedUntilMs.delete(id);
    const time = this.#host.runtime.clock.wallMs();
    for (const [id, deletedAt] of this.#records.deleted) {
      if (this.#underWay.size >= maxUnderWay / 2 || deletedAt >= time - limits.receiptMs) break;
      if (!this.#records.journals.has(id)) void this.#begin(id, () => this.#propose({ forget: { id, time } }, term));
    }
    if (this.#versions.current === undefined) return;
    for (const [id, journal] of this.#records.journals) {
      if (this.#underWay.size >= maxUnderWay) break;
      if (isDue(journal, nowMs) && !this.#pausedUntilMs.has(id)) void this.#begin(id, () => this.#store(id, term));
    }
  }

  /** Begins the upgrade to a version that all replicas have. No journal may be left then, since the new commands would run it differently. */
  considerUpgrade(leadership: MachineLeadership): void {
    const version = this.#versions.next(leadership);
    if (version === undefined || this.isUpgrading(leadership) || this.#nowMs() < this.#upgradePausedUntilMs) return;
    if (this.#versions.current === undefined && this.#records.journals.size > 0) return;
    const { term } = leadership;
    this.#upgradingIn = term;
    void (async () => {
      await this.#storeAll(term);
      const isUpgraded = await this.#propose({ upgrade: version }, term);
      if (!isUpgraded && this.#pausedUntilMs.size > 0) this.#upgradePausedUntilMs = this.#nowMs() + failurePauseMs;
      if (this.#upgradingIn === term) this.#upgradingIn = undefined;
    })();
  }

  /** Seals the group until the signal aborts, and after new commands empties all journals. The node may come back with another version. */
  beforeStop({ term }: MachineLeadership, signal: AbortSignal, hasNews: boolean): Promise<void> | undefined {
    this.#stop = { term, signal };
    return hasNews ? untilAborted(this.#storeAll(term), signal) : undefined;
  }

  async #storeAll(term: number): Promise<void> {
    // The commands that were proposed before the seal are applied when this is.
    if (!(await this.#propose({}, term)) || this.#versions.current === undefined) return;
    await runBounded([...this.#records.journals.keys()], maxUnderWay, async (id) => {
      // A snapshot that is under way may lack the latest commands.
      await this.#underWay.get(id);
      if (this.#records.journals.has(id)) await this.#begin(id, () => this.#store(id, term));
    });
  }

  #begin(id: string, work: () => Promise<unknown>): Promise<void> {
    return this.#underWay.getOrInsertComputed(id, async () => {
      await work();
      this.#marked.delete(id);
      this.#underWay.delete(id);
    });
  }

  async #store(id: string, term: number): Promise<void> {
    const marked = (await this.#propose({ mark: id }, term)) ? this.#marked.get(id) : undefined;
    if (marked === undefined) return;
    const { digest, position, snapshot } = marked;
    const bytes = machinepb.Snapshot.encode(snapshot);
    const end = { isLast: true, bytes: bytes.length, digest, isDeleted: snapshot.state.length === 0 };
    const pieces = Math.max(1, Math.ceil(bytes.length / pieceBytes));
    for (let number = 0; number < pieces; number += 1) {
      const data = bytes.subarray(number * pieceBytes, (number + 1) * pieceBytes);
      const piece = SnapshotPiece.create({ id, position, number, data, ...(number === pieces - 1 && end) });
      if (!(await this.#propose({ piece }, term))) return;
    }
  }

  /** Resolves with whether the entry is known to have taken effect. */
  async #propose(entry: Partial<machinepb.Entry>, term: number): Promise<boolean> {
    const payload = Entry.encode(Entry.create(entry));
    this.#terms.set(payload, term);
    const answer = await this.#host.propose(payload);
    return answer !== undefined && Answer.decode(answer).outcome === Outcome.Done;
  }

  #nowMs(): number {
    return this.#host.runtime.clock.monotonicMs();
  }
}

function isDue({ bytes, head, sinceMs }: Journal, nowMs: number): boolean {
  if (bytes >= Math.max(leastJournalBytes, head.bytes)) return true;
  return nowMs - sinceMs >= journalAge.leastMs + head.bytes / journalAge.bytesPerMs;
}
