import type { EngineSnapshot, KeyValue } from '../engine.ts';
import { rangeOfKey } from '../key-layout.ts';
import type { KeyRange } from '../key-range.ts';
import type { MemoryDisk } from '../memory-disk.ts';
import { type Damage, DamageError } from './damage.ts';
import { DamageList } from './damage-list.ts';
import type { Integrity, IntegrityStats } from './integrity.ts';

/** What stands for the damaged file in memory. */
const file = 'the database in memory';

/** The twin of a database's integrity for engines on a {@link MemoryDisk}, which keeps the damaged ranges across crashes. */
export class MemoryIntegrity implements Integrity {
  /** There are no files to scrub. */
  readonly stats: IntegrityStats = { scrubbedBytes: 0, scrubPasses: 0 };
  /** Refuses reads of what is damaged now. */
  readonly guard: ReadGuard;
  readonly #disk: MemoryDisk;
  readonly #checkOpen: () => void;
  readonly #listeners = new Set<(damage: Damage) => void>();
  #needsReopening = false;

  /** `checkOpen` throws once the engine is closed, or its disk has crashed. */
  constructor(disk: MemoryDisk, checkOpen: () => void) {
    this.#disk = disk;
    this.#checkOpen = checkOpen;
    this.guard = new ReadGuard(disk.damage);
  }

  get damage(): readonly Damage[] {
    return this.#disk.damage.all;
  }

  get needsReopening(): boolean {
    return this.#needsReopening;
  }

  onDamage(listener: (damage: Damage) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async verify(ranges: readonly KeyRange[]): Promise<void> {
    this.#checkOpen();
    for (const range of ranges) this.guard.range(range);
  }

  async condemn(ranges: readonly KeyRange[], reason: string): Promise<void> {
    this.#record(ranges, reason);
  }

  /** Acts as a scrub that finds a damaged block: as `condemn`, but a repair has to wait for the next engine on the disk. */
  findFileDamage(ranges: readonly KeyRange[], reason: string): void {
    this.#needsReopening = true;
    this.#record(ranges, reason);
  }

  async repaired(ranges: readonly KeyRange[]): Promise<void> {
    this.#checkOpen();
    if (!this.#needsReopening) this.#disk.damage.subtract(ranges);
  }

  scrub(): void {}

  /** A snapshot goes on refusing what was damaged at any time while it was open: a repair does not change what it shows. */
  guardSnapshot(snapshot: EngineSnapshot): EngineSnapshot {
    const known = new DamageList(this.damage);
    const stopListening = this.onDamage((damage) => known.add(damage));
    const guard = new ReadGuard(known);
    return {
      path: snapshot.path,
      get keptBytes() {
        return snapshot.keptBytes;
      },
      getSync: (key) => guard.key(key, snapshot.getSync(key)),
      get: async (key) => guard.key(key, await snapshot.get(key)),
      scan: (options) => guard.scan(options, snapshot.scan(options)),
      iterate: (options, batchSize) => guard.iterate(options, snapshot.iterate(options, batchSize)),
      close: () => {
        stopListening();
        return snapshot.close();
      },
    };
  }

  #record(ranges: readonly KeyRange[], reason: string): void {
    this.#checkOpen();
    const added = ranges.map((range) => ({ file, reason, range })).filter((damage) => this.#disk.damage.add(damage));
    for (const damage of added) for (const listener of [...this.#listeners]) listener(damage);
  }
}

/** Passes on what was read, or throws a {@link DamageError}. It looks after the read, since damage may be found during one. */
export class ReadGuard {
  readonly #damage: DamageList;

  constructor(damage: DamageList) {
    this.#damage = damage;
  }

  range(range: KeyRange): void {
    if (this.#damage.all.length === 0) return;
    const damage = this.#damage.within([range]);
    if (damage.length > 0) throw new DamageError(damage, undefined);
  }

  key(key: Uint8Array, value: Uint8Array | undefined): Uint8Array | undefined {
    if (this.#damage.all.length > 0) this.range(rangeOfKey(key));
    return value;
  }

  async scan(range: KeyRange, reading: Promise<KeyValue[]>): Promise<KeyValue[]> {
    const pairs = await reading;
    this.range(range);
    return pairs;
  }

  async *iterate(range: KeyRange, batches: AsyncIterable<KeyValue[]>): AsyncIterable<KeyValue[]> {
    this.range(range);
    for await (const pairs of batches) {
      this.range(range);
      yield pairs;
    }
    this.range(range);
  }
}
