import type { Clock } from '@flotilla/runtime';
import type { AnyMachineDefinition } from '../definition.ts';
import { thrownOf } from './answers.ts';
import type { GroupRecords } from './group-records.ts';
import { Instance } from './instance.ts';

/** An instance leaves memory when it has not been used for this long. */
const idleMs = 60_000;
/** Beyond this number in a group, the instances that were loaded first leave sooner. */
const maxLoaded = 10_000;
const sweepEveryMs = 1_000;

interface Loaded {
  /** Or why it cannot be loaded. */
  readonly instance: Instance | string;
  usedAtMs: number;
}

/** The instances of a group that are in memory. Any of them can be dropped at any time, since the records have all. */
export class LoadedInstances {
  readonly #records: GroupRecords;
  readonly #clock: Clock;
  readonly #loaded = new Map<string, Loaded>();
  /** As of the last tick. */
  #nowMs: number;
  #sweptAtMs: number;

  constructor(records: GroupRecords, clock: Clock) {
    this.#records = records;
    this.#clock = clock;
    this.#nowMs = clock.monotonicMs();
    this.#sweptAtMs = this.#nowMs;
  }

  /** Returns an instance, or why it cannot be loaded. `definition` is that of the group's version. */
  get(id: string, definition: AnyMachineDefinition): Instance | string {
    const loaded = this.#loaded.getOrInsertComputed(id, () => ({ instance: this.#load(id, definition), usedAtMs: 0 }));
    loaded.usedAtMs = this.#nowMs;
    return loaded.instance;
  }

  drop(id: string): void {
    this.#loaded.delete(id);
  }

  clear(): void {
    this.#loaded.clear();
  }

  tick(): void {
    this.#nowMs = this.#clock.monotonicMs();
    if (this.#nowMs - this.#sweptAtMs < sweepEveryMs) return;
    this.#sweptAtMs = this.#nowMs;
    for (const [id, { usedAtMs }] of this.#loaded) {
      const limitMs = this.#loaded.size > maxLoaded ? sweepEveryMs : idleMs;
      if (this.#nowMs - usedAtMs >= limitMs) this.#loaded.delete(id);
    }
  }

  #load(id: string, definition: AnyMachineDefinition): Instance | string {
    // A failure of the database is the store's business.
    const stored = this.#records.read(id);
    if (stored === undefined) return 'some of its records are lost; restore a backup';
    try {
      return new Instance(id, definition, stored);
    } catch (error) {
      const versions = `from version ${stored.version} to ${definition.version ?? 1}`;
      return `its state cannot be brought ${versions}, and is kept as it was: ${thrownOf(error).message}`;
    }
  }
}
