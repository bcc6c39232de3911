import type { Runtime } from '@flotilla/runtime';
import { type EtcdError, etcdError } from '../etcd-error.ts';
import { type LocalReplica, leaderlessMs } from '../machine/local-replica.ts';

const lookMs = 500;

/** Ends streams whose callers would rather go elsewhere than wait on a member without a leader. */
export class LeaderGuard {
  readonly #replica: LocalReplica;
  readonly #clock: Runtime['clock'];
  readonly #streams = new Set<(error: EtcdError) => void>();
  readonly #looking: { cancel(): void };
  #ledMs: number;

  constructor(replica: LocalReplica, { clock, timers }: Runtime) {
    this.#replica = replica;
    this.#clock = clock;
    this.#ledMs = clock.monotonicMs();
    this.#looking = timers.every(lookMs, () => this.#look());
  }

  /** Calls `fail` once there has been no leader for too long. Returns a function that cancels this. */
  add(fail: (error: EtcdError) => void): () => void {
    this.#streams.add(fail);
    return () => this.#streams.delete(fail);
  }

  close(): void {
    this.#looking.cancel();
  }

  #look(): void {
    const now = this.#clock.monotonicMs();
    if (this.#streams.size === 0 || !this.#replica.isLeaderless) this.#ledMs = now;
    if (now - this.#ledMs < leaderlessMs) return;
    for (const fail of this.#streams) fail(etcdError('noLeader'));
    this.#streams.clear();
  }
}
