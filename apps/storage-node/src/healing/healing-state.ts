import { backoffMs, type Clock } from '@flotilla/runtime';
import type { FoundDamage, NodePart } from './found-damage.ts';

/** Events older than this no longer count against a node. */
const memoryMs = 3_600_000;
/** A store that stops so often with corruption counts as damaged, although its start finds nothing. */
const maxStops = 3;
/** A disk that needs more renewals than this is left to a person. */
const maxRenewals = 4;
const maxReopenDelayMs = 600_000;

/** What a node carries from one start inside its process to the next. It also keeps the node from starting again without end. */
export class HealingState {
  /** The damage that the next start has to heal. */
  readonly damage: Partial<Record<NodePart, FoundDamage | undefined>> = {};
  /** Starts after the first that damage in a running node has caused. */
  restarts = 0;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #admitted = new WeakSet<FoundDamage>();
  readonly #times = { reopening: [] as number[], stop: [] as number[], renewal: [] as number[] };

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** How long the node goes on serving before it reopens its database: not at all at first, then twice as long each time. */
  nextReopenDelayMs(): number {
    const earlier = this.#count('reopening') - 1;
    return earlier === 0 ? 0 : backoffMs(earlier, { backoffInitialMs: 1_000, backoffMaxMs: maxReopenDelayMs });
  }

  /** Notes damage that has ended a run. A store gets further starts, which may find that only single replicas need to be rebuilt. */
  noteStop(damage: FoundDamage): void {
    if (damage.part === 'member' || this.#count('stop') >= maxStops) this.damage[damage.part] = damage;
  }

  /** Notes that a renewal is to begin, and returns whether it may. A start that takes up the same damage again is not counted. */
  admitRenewal(damage: FoundDamage): boolean {
    if (this.#admitted.has(damage)) return true;
    this.#admitted.add(damage);
    this.#times.stop = [];
    return this.#count('renewal') <= maxRenewals;
  }

  /** Adds an event, and returns the number of recent ones of its kind. */
  #count(kind: 'reopening' | 'stop' | 'renewal'): number {
    const nowMs = this.#clock.monotonicMs();
    this.#times[kind] = [...this.#times[kind].filter((atMs) => nowMs - atMs < memoryMs), nowMs];
    return this.#times[kind].length;
  }
}
