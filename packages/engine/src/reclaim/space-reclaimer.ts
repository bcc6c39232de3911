import { assert, poll, repeat, retryPolicies } from '@flotilla/runtime';
import { compareBytes, hasEnd } from '../byte-order.ts';
import type { Engine } from '../engine.ts';
import { EngineError } from '../engine-error.ts';
import type { KeyRange } from '../key-range.ts';
import type { Level } from '../level.ts';
import { keySpaceEnd } from '../view-engine.ts';
import type { OperationBatch } from '../write-batch.ts';
import { DeletePiles, type Pile } from './delete-piles.ts';
import { collectDeletedKeys, payloadOf, sampleDeletes } from './delete-samples.ts';
import { FlushCauses } from './flush-causes.ts';
import { LeftTables } from './left-tables.ts';
import type { PurgedFiles } from './purged-files.ts';
import type { ReclaimFiles } from './reclaim-files.ts';
import { gainOf, leastGain, type PlacedPile, planReclaim } from './reclaim-plan.ts';
import { SliceCompactor } from './slice-compactor.ts';
import { findSliceEnd } from './slice-end.ts';
import type { ReclaimOptions, Space, SpaceStats } from './space.ts';
import { WriteSamples } from './write-samples.ts';

const mib = 1024 * 1024;
const noKey = new Uint8Array(0);
const planIntervalMs = 5_000;
/** LevelDB cannot be interrupted within a slice, and does no other compaction meanwhile. Closing waits for the slice too. */
const sliceBytes = 64 * mib;
/** Somebody waits while the reclaimer catches up. So it takes smaller slices, and begins only for so many deleted bytes. */
const catchingUp = { sliceBytes: 16 * mib, leastBytes: 4 * mib };
/** Each opening adds a table to level 0, and each close ends LevelDB's compaction of them. With so many, LevelDB delays every write. */
const crowdedTables = 8;
const markersPerSlice = 8;
/** The pause after a slice, as a share of the slice's time. LevelDB's own compactions have their turn then. */
const pauseShare = 0.25;
/** Deleted bytes after which the piles are saved. A crash forgets no more than these, and those that came during the last save. */
const unsavedBytesLimit = mib;
/** For how long a purge waits for reads and for the scrub to let go of old files. */
const removalMs = 60_000;

type CompactOptions = ReclaimOptions & { readonly sliceBytes?: number };

/** The parts of an engine that its reclaimer works with. */
export interface ReclaimerParts {
  readonly engine: Pick<Engine, 'approximateSize' | 'getSync' | 'path' | 'write'>;
  readonly level: Pick<Level, 'compactRange'>;
  readonly files: ReclaimFiles;
  /** Reads values as LevelDB has them, without the writes that wait. */
  readonly read: (keys: Uint8Array[]) => Promise<(Uint8Array | undefined)[]>;
  /** Hears that the write buffer was written out early, which happens only under a light load. */
  readonly onEarlyFlush?: () => void;
}

/** Notes the deletes of an engine, and compacts the ranges that `reclaim-plan.ts` chooses. */
export class SpaceReclaimer implements Space {
  readonly #parts: ReclaimerParts;
  readonly #compactor: SliceCompactor;
  readonly #piles = new DeletePiles();
  readonly #leftTables = new LeftTables();
  readonly #samples = new WriteSamples();
  /** The piles of the range that is being compacted. */
  #taken: readonly Pile[] = [];
  #options: ReclaimOptions | undefined;
  /** The end of the line of compactions, which run one at a time. Never rejects. */
  #working: Promise<unknown> = Promise.resolve();
  #saving: Promise<void> | undefined;
  #unsavedBytes = 0;
  #isClosed = false;
  #purges = 0;
  #compactions = 0;
  #reclaimedBytes = 0;
  #writtenBytes = 0;
  #removedBytes = 0;

  constructor(parts: ReclaimerParts) {
    this.#parts = parts;
    this.#compactor = new SliceCompactor(parts.engine, parts.level, parts.files);
    for (const pile of parts.files.savedPiles) this.#piles.add(pile);
  }

  get stats(): SpaceStats {
    const deletedBytes = this.#taken.reduce((sum, { bytes }) => sum + bytes, this.#piles.bytes);
    return {
      deletedBytes,
      compactions: this.#compactions,
      reclaimedBytes: this.#reclaimedBytes,
      writtenBytes: this.#writtenBytes,
      earlyFlushes: this.#compactor.flushes,
      ...this.#parts.files.tableWrites?.(),
    };
  }

  /** To be awaited when a write of the batches may begin, and before it does. Never rejects. */
  async beforeWrite(batches: readonly OperationBatch[]): Promise<void> {
    await this.#compactor.beforeWrite();
    const keys: Uint8Array[] = [];
    for (const batch of batches) {
      if (this.#compactor.isOwn(batch)) continue;
      this.#writtenBytes += batch.byteLength;
      this.#samples.add(batch);
      collectDeletedKeys(batch, keys);
    }
    // Keys that cannot be read, as in a damaged range, have to be deleted all the same.
    const read: ReclaimerParts['read'] = (samples) => this.#parts.read(samples).catch(() => []);
    const piles = await sampleDeletes(keys, read);
    this.#removedBytes += payloadOf(piles, keys.length);
    for (const pile of piles) {
      this.#piles.add(pile);
      this.#unsavedBytes += pile.bytes;
    }
    if (this.#unsavedBytes >= unsavedBytesLimit) this.#save();
  }

  async bufferedBytes(): Promise<(range: KeyRange) => number> {
    return this.#samples.latest((await this.#parts.files.logs()).bytes);
  }

  reclaim(options: ReclaimOptions): void {
    this.#options = options;
    void this.#run(options);
  }

  async compact(ranges: readonly KeyRange[], signal?: AbortSignal): Promise<void> {
    const options = this.#optionsWith(signal);
    const named = ranges.map(({ start, end }) => ({ first: start, last: hasEnd(end) ? end : keySpaceEnd }));
    await this.#inTurn(async () => {
      await this.#compactAll(named, options);
      await this.#compactAll(await this.#plan(true), options);
    });
  }

  async purge(signal?: AbortSignal): Promise<void> {
    const options = this.#optionsWith(signal);
    const { files } = this.#parts;
    const { purged } = files;
    const { timers } = options.runtime;
    assert(purged !== undefined, 'a database that is purged has files');
    this.#purges += 1;
    await this.#inTurn(async () => {
      // The first pass brings all records of a key into one level. It leaves the tables of the lowest level that nothing overlaps.
      await this.#compactAll([{ first: noKey, last: keySpaceEnd }], options);
      // The flush begins a log file, whose number is above those of all tables so far. The second pass rewrites each of those tables.
      await this.#step(options, () => this.#compactor.flush(timers));
      const { newest } = await files.logs();
      while (purged.nextTables(newest, sliceBytes).length > 0) {
        await this.#step(options, () => this.#compactor.rewrite(purged.nextTables(newest, sliceBytes), timers));
      }
      await this.#awaitRemoval(purged, options);
      await this.#saving;
      await purged.removeNotes();
      this.#save();
    }).finally(() => {
      this.#purges -= 1;
    });
  }

  async catchUp(limit: AbortSignal): Promise<void> {
    const running = this.#options;
    if (running === undefined) return;
    const signal = AbortSignal.any([running.signal, limit]);
    const isPressed = running.disk?.isFull === true;
    const hasRoom = (): boolean => (this.#parts.files.levelZeroTables?.() ?? 0) < crowdedTables;
    await poll(running.runtime, { policy: retryPolicies.inProcess, signal }, hasRoom);
    if (this.#unsavedBytes > 0) this.#save();
    // A purge compacts everything, and takes longer than the caller can wait.
    if (this.#purges === 0 && (isPressed || this.#piles.bytes >= catchingUp.leastBytes)) {
      await this.#inTurn(async () => {
        this.#piles.age();
        await this.#compactAll(await this.#plan(isPressed), { ...running, signal, sliceBytes: catchingUp.sliceBytes });
      });
    }
    await this.#saving;
  }

  async workingBytes(): Promise<number> {
    const { files } = this.#parts;
    const { bytes: logBytes } = await files.logs();
    const aliveBytes = Math.max(0, (await this.#databaseBytes()) - this.stats.deletedBytes);
    // Level 0 is merged into level 1 as a whole, and one table of level 1 may overlap all of level 2. Deeper steps are smaller.
    const [zero = 0, one = 0, two = 0] = files.levelBytes();
    return Math.max(logBytes, Math.min(aliveBytes, one + Math.max(logBytes + zero, two)));
  }

  /** Saves the piles for the next process. To be called after the last write. */
  async close(): Promise<void> {
    if (this.#unsavedBytes > 0) this.#save();
    this.#isClosed = true;
    await this.#saving;
  }

  async #run(options: ReclaimOptions): Promise<void> {
    const { runtime, signal } = options;
    const causes = new FlushCauses(runtime.clock.monotonicMs());
    let lastFailure: string | undefined;
    await repeat(runtime, { firstPauseMs: planIntervalMs, pauseMs: planIntervalMs, signal }, async () => {
      try {
        await this.#inTurn(() => this.#look(causes, options));
        lastFailure = undefined;
      } catch (error) {
        const code = error instanceof EngineError ? error.code : 'other';
        if (signal.aborted || code === 'engineClosed') return 'done';
        if (code !== lastFailure) runtime.logger.warn('the space of deleted keys cannot be reclaimed now', { error });
        lastFailure = code;
      }
      return undefined;
    });
  }

  #optionsWith(signal: AbortSignal | undefined): ReclaimOptions {
    const running = this.#options;
    if (running === undefined || running.signal.aborted) {
      throw new EngineError('engineClosed', 'the database does not compact now', this.#parts.engine.path);
    }
    return { ...running, signal: AbortSignal.any([running.signal, signal ?? running.signal]) };
  }

  /** Waits until the tables that compactions have replaced so far are gone, and all copies of data. */
  async #awaitRemoval(purged: PurgedFiles, options: ReclaimOptions): Promise<void> {
    const { runtime, signal } = options;
    const replaced = await purged.replacedTables();
    let left: string[] = [];
    await poll(runtime, { policy: retryPolicies.call, signal, timeoutMs: removalMs }, async () => {
      const tables = await purged.tablesAmong(replaced);
      // LevelDB looks for tables to remove only after a flush or a compaction.
      if (tables.length > 0) await this.#step(options, () => this.#compactor.flush(runtime.timers));
      left = [...tables, ...(await purged.copies(replaced))];
      return left.length === 0;
    });
    if (left.length > 0) throw new EngineError('engineIo', 'a file that may hold erased data has stayed', left[0]);
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#working.then(work);
    this.#working = done.catch(() => {});
    return done;
  }

  /** Begins all the compactions and flushes that nobody has asked for. */
  async #look(causes: FlushCauses, options: ReclaimOptions): Promise<void> {
    const { disk, runtime } = options;
    const { files } = this.#parts;
    const log = await files.logs();
    const tableBytes = files.levelBytes().reduce((sum, bytes) => sum + bytes, 0);
    const [writtenBytes, removedBytes] = [this.#writtenBytes, this.#removedBytes];
    causes.see({ nowMs: runtime.clock.monotonicMs(), log, tableBytes, writtenBytes, removedBytes });
    const isPressed = disk?.isFull === true;
    const ranges = await this.#plan(
      isPressed,
      (gainBytes) => isPressed || causes.forDeletes(gainBytes, disk?.availableBytes),
    );
    if (ranges.length === 0) return this.#flushIfWorth(causes, options);
    await this.#compactAll(ranges, options);
    causes.reclaimed(runtime.clock.monotonicMs());
  }

  /** Flushes a slow buffer, or has LevelDB remove the tables that it has left, unless the disk may lack the room. */
  async #flushIfWorth(causes: FlushCauses, { disk, runtime, signal }: ReclaimOptions): Promise<void> {
    const isSlow = causes.forSlowBuffer();
    const leftBytes = await this.#leftTables.measure(this.#parts.files);
    const isPressed = leftBytes > 0 && disk?.isFull === true;
    if (!isSlow && !isPressed && !causes.forLeftTables(leftBytes)) return;
    if ((disk?.availableBytes ?? Number.POSITIVE_INFINITY) < (await this.workingBytes())) return;
    signal.throwIfAborted();
    await this.#compactor.flush(runtime.timers);
    this.#leftTables.forget();
    if (isSlow) this.#parts.onEarlyFlush?.();
  }

  async #plan(isPressed: boolean, isWorth?: (gainBytes: number) => boolean): Promise<PlacedPile[]> {
    if (this.#piles.bytes < leastGain({ databaseBytes: 0, isPressed })) return [];
    const piles = this.#piles.list();
    this.#piles.age();
    // No plan gains more than all piles have, and placing the piles takes hundreds of questions to LevelDB.
    if (isWorth?.(this.#piles.bytes) === false) return [];
    const placed: PlacedPile[] = [];
    for (const pile of piles) {
      // Each distance is measured by itself, because a compaction may move everything between two questions.
      const before = placed.at(-1);
      const from = before === undefined ? 0 : before.to + (await this.#sizeBetween(before.last, pile.first));
      placed.push({ ...pile, from, to: from + (await this.#sizeBetween(pile.first, pile.last)) });
    }
    const ranges = planReclaim(placed, { databaseBytes: await this.#databaseBytes(), isPressed });
    return isWorth?.(gainOf(ranges, (await this.#parts.files.logs()).bytes)) === false ? [] : ranges;
  }

  async #compactAll(ranges: readonly Pick<Pile, 'first' | 'last'>[], options: CompactOptions): Promise<void> {
    if (ranges.length === 0) return;
    const { clock, logger, timers } = options.runtime;
    const [startedAtMs, reclaimedBefore] = [clock.monotonicMs(), this.#reclaimedBytes];
    await this.#step(options, () => this.#compactor.flush(timers));
    for (const { first, last } of ranges) {
      this.#taken = this.#piles.take(first, last);
      try {
        await this.#compactInSlices(first, last, options);
      } catch (error) {
        for (const pile of this.#taken) this.#piles.add(pile);
        throw error;
      } finally {
        this.#taken = [];
      }
      this.#save();
    }
    logger.info('compacted the database to give space back', {
      reclaimedBytes: this.#reclaimedBytes - reclaimedBefore,
      tookMs: Math.round(clock.monotonicMs() - startedAtMs),
    });
  }

  async #compactInSlices(first: Uint8Array, last: Uint8Array, options: CompactOptions): Promise<void> {
    const deletedKeys = this.#taken.flatMap((pile) => [pile.first, pile.last]);
    for (let start: Uint8Array | undefined = first; start !== undefined;) {
      const from: Uint8Array = start;
      const to = await findSliceEnd(from, last, options.sliceBytes ?? sliceBytes, (low, high) =>
        this.#sizeBetween(low, high),
      );
      const inside = deletedKeys.filter((key) => compareBytes(from, key) <= 0 && compareBytes(key, to) <= 0);
      const stride = Math.ceil(inside.length / markersPerSlice);
      const markers = [from, to, ...inside.filter((_, position) => position % stride === 0)];
      await this.#step(options, async () => {
        await this.#compactor.compact(from, to, markers, options.runtime.timers);
        // A range that takes longer than the process lives goes on behind this slice.
        this.#taken = this.#taken.filter((pile) => compareBytes(pile.last, to) > 0);
        this.#save();
      });
      this.#compactions += 1;
      start = compareBytes(to, last) < 0 ? to : undefined;
    }
  }

  /** Runs one compaction if the disk has room for it: LevelDB takes no more writes once a compaction has failed. */
  async #step({ disk, runtime, signal }: ReclaimOptions, compact: () => Promise<void>): Promise<void> {
    signal.throwIfAborted();
    const neededBytes = await this.workingBytes();
    const availableBytes = disk?.availableBytes ?? Number.POSITIVE_INFINITY;
    if (availableBytes < neededBytes) {
      const [needed, available] = [Math.ceil(neededBytes / mib), Math.floor(availableBytes / mib)];
      const reason = `a compaction may need ${needed} MiB, and the disk has ${available} MiB free; delete more keys or other files`;
      throw new EngineError('diskFull', reason, this.#parts.engine.path);
    }
    const [startedAtMs, bytesBefore] = [runtime.clock.monotonicMs(), await this.#databaseBytes()];
    await compact();
    this.#reclaimedBytes += Math.max(0, bytesBefore - (await this.#databaseBytes()));
    await runtime.timers.sleep((runtime.clock.monotonicMs() - startedAtMs) * pauseShare, signal);
  }

  async #databaseBytes(): Promise<number> {
    return (await this.#parts.files.logs()).bytes + (await this.#parts.engine.approximateSize({ start: noKey }));
  }

  async #sizeBetween(start: Uint8Array, end: Uint8Array): Promise<number> {
    return compareBytes(start, end) < 0 ? this.#parts.engine.approximateSize({ start, end }) : 0;
  }

  #save(): void {
    // The directory of a closed database may have another owner.
    if (this.#isClosed) return;
    this.#unsavedBytes = unsavedBytesLimit;
    this.#saving ??= this.#saveWhileDue();
  }

  async #saveWhileDue(): Promise<void> {
    while (this.#unsavedBytes >= unsavedBytesLimit) {
      this.#unsavedBytes = 0;
      // Without the file, a restart only forgets where to compact.
      await this.#parts.files.savePiles([...this.#piles.list(), ...this.#taken]).catch(() => {});
    }
    this.#saving = undefined;
  }
}
