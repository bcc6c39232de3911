import type { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { clientOf, type Runtime } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/txn-format';
import { WaitingClients } from './lock-diagnostics/waiting-clients.ts';

/** A lock, as far as a wait has to name it. */
type AwaitedLock = Pick<kvrpcpb.LockInfo, 'key' | 'lockVersion' | 'primaryLock'>;

/** A lock that is in the way, and those who have waited for it. */
export interface Obstacle extends AwaitedLock {
  readonly regionId: number;
  readonly clients: WaitingClients;
}

/** Waits for further locks work as well, but are not reported. */
const maxObstacles = 1_024;
/** A full table is searched for room this often. */
const sweepEveryMs = 1_000;

/** Tells clients that wait for locks when a lock has gone, so that they need not ask again and again. It also knows who waits, and since when. */
export class LockWaiters {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Both by the `keyText` of the key in the cluster. An obstacle outlasts its waits, until its lock goes. */
  readonly #waiting = new Map<string, Set<() => void>>();
  readonly #obstacles = new Map<string, Obstacle>();
  #sweptAtMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** Clients that wait. */
  get size(): number {
    return [...this.#waiting.values()].reduce((sum, waiting) => sum + waiting.size, 0);
  }

  /** The locks for which clients wait, or have waited within the last seconds. */
  obstacles(): Obstacle[] {
    this.#sweep();
    return [...this.#obstacles.values()];
  }

  /** Lets the request with `context` wait. Resolves when the lock goes, or after `waitMs`. */
  wait(context: kvrpcpb.Context, lock: AwaitedLock, waitMs: number): Promise<void> {
    const name = keyText(clusterKeyOf(lock.key));
    const noteEnd = this.#obstacleOf(name, context.regionId, lock)?.clients.begin(clientOf(context), lock.key);
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(name) ?? new Set();
      const end = (): void => {
        timer.cancel();
        noteEnd?.();
        waiting.delete(end);
        if (waiting.size === 0 && this.#waiting.get(name) === waiting) this.#waiting.delete(name);
        resolve();
      };
      const timer = this.#runtime.timers.after(waitMs, end);
      waiting.add(end);
      this.#waiting.set(name, waiting);
    });
  }

  /** The lock of a key has gone. */
  wake(clusterKey: Uint8Array): void {
    if (this.#waiting.size + this.#obstacles.size === 0) return;
    const name = keyText(clusterKey);
    this.#obstacles.delete(name);
    for (const end of [...(this.#waiting.get(name) ?? [])]) end();
  }

  wakeAll(): void {
    for (const waiting of [...this.#waiting.values()]) for (const end of [...waiting]) end();
  }

  /** Forgets the obstacles of a region that the store no longer leads, since it would not learn of their end. */
  forget(regionId: number): void {
    for (const [name, obstacle] of this.#obstacles) if (obstacle.regionId === regionId) this.#obstacles.delete(name);
  }

  #obstacleOf(name: string, regionId: number, { key, lockVersion, primaryLock }: AwaitedLock): Obstacle | undefined {
    const { clock } = this.#runtime;
    const known = this.#obstacles.get(name);
    if (known?.lockVersion === lockVersion && known.regionId === regionId) return known;
    if (this.#obstacles.size >= maxObstacles && clock.monotonicMs() - this.#sweptAtMs >= sweepEveryMs) this.#sweep();
    if (known === undefined && this.#obstacles.size >= maxObstacles) return undefined;
    // A split gives the key another region, and the wait goes on.
    const clients = known?.lockVersion === lockVersion ? known.clients : new WaitingClients(clock);
    const obstacle = {
      key: new Uint8Array(key),
      primaryLock: new Uint8Array(primaryLock),
      lockVersion,
      regionId,
      clients,
    };
    this.#obstacles.set(name, obstacle);
    return obstacle;
  }

  #sweep(): void {
    this.#sweptAtMs = this.#runtime.clock.monotonicMs();
    for (const [name, { clients }] of this.#obstacles) if (clients.isOver) this.#obstacles.delete(name);
  }
}
