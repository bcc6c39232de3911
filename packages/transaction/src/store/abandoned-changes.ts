import { ConfinedCollection, type ConfinedDependencies, nextStepOf, SchemaChangeRunner } from '@flotilla/collection';

/** A collection with a schema change, which this store watches or runs. */
interface Watched {
  readonly collection: ConfinedCollection;
  readonly runner: SchemaChangeRunner;
  /** How many looks have to pass before the next step is tried. */
  looksToWait: number;
  /** The steps in a row that have failed, or have found no record to work on. */
  setbacks: number;
  /** The commit of a record that has left nothing to do but for the garbage collection. */
  restsAt: bigint | undefined;
}

/** The pause before a store looks for schema changes, and between its looks while there are any. */
export const lookAfterMs = 1_000;

/** Together with `readsAtOnce` and the sizes of a step, this bounds the memory that users' schema changes take of a node. */
const stepsAtOnce = 8;
const readsAtOnce = 16;
const bytesPerRun = 4 * 1024 * 1024;
/** A step that fails may first wait for a lock for all its time. Repetitions of such steps leave room for the other collections. */
const maxStepsAfterSetback = stepsAtOnce / 2;
const maxLooksToWait = 16;

/**
 * Runs the schema changes whose callers have gone. Collections take turns step by step, so that a long build holds up no other. A
 * schema change that has a live runner, or whose steps fail, waits without taking a turn.
 */
export class AbandonedChanges {
  readonly #deps: ConfinedDependencies;
  readonly #signal: AbortSignal;
  /** By the collection's name, in the order of their turns. */
  readonly #watched = new Map<string, Watched>();
  /** The collections with a step under way, which may outlast their being watched. */
  readonly #stepping = new Set<string>();
  #stepsAfterSetback = 0;

  constructor(deps: ConfinedDependencies, signal: AbortSignal) {
    this.#deps = deps;
    this.#signal = signal;
  }

  /** Whether no schema change needs a step until its record is written again. */
  get areAtRest(): boolean {
    return [...this.#watched.values()].every(({ restsAt }) => restsAt !== undefined);
  }

  /** Takes in the collections in which a look has found a schema change, with the commits of the unlocked records, and forgets all others. */
  noteLook(names: ReadonlyMap<string, bigint | undefined>): void {
    for (const [name, watched] of this.#watched) {
      if (names.get(name) !== watched.restsAt) watched.restsAt = undefined;
      if (names.has(name)) watched.looksToWait = Math.max(0, watched.looksToWait - 1);
      else this.#watched.delete(name);
    }
    const { config, runtime } = this.#deps;
    for (const name of names.keys()) {
      if (this.#watched.has(name)) continue;
      const collection = new ConfinedCollection(this.#deps, name, { signal: this.#signal }, readsAtOnce);
      const runner = new SchemaChangeRunner(collection, runtime, config.scanPagePairs, lookAfterMs, bytesPerRun);
      this.#watched.set(name, { collection, runner, looksToWait: 0, setbacks: 0, restsAt: undefined });
    }
    this.#beginSteps();
  }

  #beginSteps(): void {
    for (const [name, watched] of this.#watched) {
      if (this.#stepping.size === stepsAtOnce || this.#signal.aborted) return;
      const hasRoom = watched.setbacks === 0 || this.#stepsAfterSetback < maxStepsAfterSetback;
      const isDue = watched.looksToWait === 0 && watched.restsAt === undefined;
      if (hasRoom && isDue && !this.#stepping.has(name)) void this.#step(name, watched);
    }
  }

  async #step(name: string, watched: Watched): Promise<void> {
    const isAfterSetback = watched.setbacks > 0;
    if (isAfterSetback) this.#stepsAfterSetback += 1;
    this.#stepping.add(name);
    const outcome = await this.#advance(watched);
    this.#stepping.delete(name);
    if (isAfterSetback) this.#stepsAfterSetback -= 1;
    watched.setbacks = outcome === 'setback' ? watched.setbacks + 1 : 0;
    watched.looksToWait = outcome === 'stepped' ? 0 : Math.min(maxLooksToWait, Math.ceil(2 ** watched.setbacks / 2));
    if (this.#watched.get(name) === watched) {
      this.#watched.delete(name);
      this.#watched.set(name, watched);
    }
    this.#beginSteps();
  }

  async #advance(watched: Watched): Promise<'stepped' | 'waits' | 'setback'> {
    const { collection, runner } = watched;
    try {
      const state = await collection.readState();
      // A look also finds a key that is only locked, and a user can keep such a lock for long.
      if (state.change === undefined) return 'setback';
      if (nextStepOf(state) === undefined) watched.restsAt = state.changedAt;
      return (await runner.advance(state)) ? 'stepped' : 'waits';
    } catch (error) {
      const fields = { collection: collection.name, error };
      this.#deps.runtime.logger.debug('a step of a schema change has failed; trying again', fields);
      return 'setback';
    }
  }
}
