import { type Damage, DamageError, describeDamage, type Engine } from '@flotilla/engine';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import type { SchedulerMember } from '@flotilla/scheduler';
import type { NodeError } from '../node-error.ts';
import { toPartError } from './damage-of-error.ts';
import { FoundDamage, stopsNode } from './found-damage.ts';
import type { HealingState } from './healing-state.ts';

/** Why a run of a node has to end: a failure, which may be a `FoundDamage`, or a database that must be opened again. */
export type RunEnd = NodeError | 'reopen';

/** Listens to the databases of one run, and tells when the run has to end. */
export class DamageWatch {
  readonly ended: Promise<RunEnd>;
  readonly #runtime: Runtime;
  readonly #healing: HealingState;
  readonly #subscriptions: (() => void)[] = [];
  #resolve: (end: RunEnd) => void = () => {};
  #hasStore = false;
  #reopening: TimerHandle | undefined;

  constructor(healing: HealingState, runtime: Runtime) {
    this.#healing = healing;
    this.#runtime = runtime;
    this.ended = new Promise((resolve) => {
      this.#resolve = resolve;
    });
  }

  /** Ends the run. Only the first call counts. */
  end(end: RunEnd): void {
    this.#resolve(end);
  }

  /** Damaged replicas are rebuilt only after the database has been opened again, since LevelDB may have the damage in its cache. */
  watchStore({ integrity }: Engine): void {
    this.#hasStore = true;
    if (integrity === undefined) return;
    const hear = (damage: Damage | undefined): void => {
      if (!integrity.needsReopening || this.#reopening !== undefined) return;
      const delayMs = this.#healing.nextReopenDelayMs();
      const what = damage === undefined ? 'the database is damaged' : describeDamage(damage);
      this.#runtime.logger.error(`${what}. The node starts again, to drop the damaged bytes from its cache`, {
        delayMs,
      });
      this.#reopening = this.#runtime.timers.after(delayMs, () => this.end('reopen'));
    };
    this.#subscriptions.push(integrity.onDamage(hear));
    hear(integrity.damage.at(-1));
  }

  /** Any damage in a member's database ends the run. Other failures that do so go through the store, which tells its callers, once there is one. */
  watchMember(member: SchedulerMember, { integrity, path }: Engine): void {
    const hear = (cause: unknown): void => {
      const error = toPartError('member', 'the scheduler inside this node has stopped', cause);
      if (error instanceof FoundDamage || (stopsNode(cause) && !this.#hasStore)) this.end(error);
    };
    void member.failed.then(hear);
    if (integrity === undefined) return;
    this.#subscriptions.push(integrity.onDamage((damage) => hear(new DamageError([damage], path))));
    if (integrity.damage.length > 0) hear(new DamageError(integrity.damage, path));
  }

  close(): void {
    for (const unsubscribe of this.#subscriptions.splice(0)) unsubscribe();
    this.#reopening?.cancel();
  }
}
