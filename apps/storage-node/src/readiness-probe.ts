import { initialIndex, type RaftStore } from '@flotilla/raftstore';
import type { Clock } from '@flotilla/runtime';
import type { Readiness } from '@flotilla/server';

/** The lifecycle phase of a node. */
export type NodePhase = 'starting' | 'healing' | 'serving' | 'stopping' | 'failed';

/** How long a region that a split has made may take to elect its first leader. */
const firstElectionMs = 5_000;
/** How long a region may take to change its leader. The scheduler orders such changes to spread load, when the node is needed most. */
const handOverMs = 1_000;

/**
 * Decides whether a node is ready: it serves, the founding of its cluster is over, its disk is not sick, and every region here knows its
 * leader, is just changing it, or is just electing its first one.
 */
export class ReadinessProbe {
  phase: NodePhase = 'starting';
  /** Why a node that heals cannot go on yet. */
  waitsFor: string | undefined;
  /** Why the node has stopped serving, until it serves again. */
  failure: string | undefined;
  /** What the cluster lacks, for as long as it is being founded. */
  founding: string | undefined;
  #store: Pick<RaftStore, 'cpuShortage' | 'diskTrouble' | 'status'> | undefined;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** When each new region without a leader was first seen. */
  #newSinceMs = new Map<number, number>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Whether the disk hangs or is slow while other nodes' are quick. Where no node does better, callers gain nothing by turning away. */
  get hasSickDisk(): boolean {
    return this.#store?.diskTrouble?.()?.hasQuickerPeers === true;
  }

  /** Whether the process gets far less CPU time than other nodes'. The node stays ready, since it still answers. */
  get isStarved(): boolean {
    return this.#store?.cpuShortage?.() !== undefined;
  }

  /** The store whose regions count from now on. */
  watch(store: Pick<RaftStore, 'cpuShortage' | 'diskTrouble' | 'status'>): void {
    this.#store = store;
  }

  read(): Readiness {
    const reasons = this.phase === 'serving' ? this.#leaderless() : [`the node is ${this.phase}`];
    if (this.failure !== undefined) reasons.push(this.failure);
    if (this.phase === 'healing' && this.waitsFor !== undefined) reasons.push(this.waitsFor);
    if (this.phase === 'serving' && this.founding !== undefined) reasons.push(this.founding);
    if (this.phase === 'serving' && this.hasSickDisk)
      reasons.push("the disk hangs or is far slower than the other nodes'");
    return { isReady: reasons.length === 0, reasons };
  }

  /** A store without regions is ready: its first ones come from elsewhere. */
  #leaderless(): string[] {
    const regions = this.#store?.status() ?? [];
    const leaderless = regions.filter(({ leader }) => leader === undefined);
    // A cluster's first region is new too, but has no neighbour with a leader.
    const mayHaveSplit = leaderless.length < regions.length;
    const nowMs = this.#clock.monotonicMs();
    const before = this.#newSinceMs;
    this.#newSinceMs = new Map();
    return leaderless.flatMap(({ lastIndex, leaderlessMs = handOverMs, region }) => {
      if (leaderlessMs < handOverMs) return [];
      const id = region?.id ?? 0;
      if (mayHaveSplit && lastIndex === initialIndex) {
        const sinceMs = before.get(id) ?? nowMs;
        this.#newSinceMs.set(id, sinceMs);
        if (nowMs - sinceMs < firstElectionMs) return [];
      }
      return [`region ${id} knows no leader`];
    });
  }
}
