import type { TaskHandler } from '@flotilla/actor';
import type { Engine, EngineReader } from '@flotilla/engine';
import type { GrowthCheck, SplitCheckResult, SplitCheckTask } from './message.ts';
import { readPairs } from './region-pairs.ts';
import { SplitKeyFinder } from './split-key-finder.ts';
import { sampledKeysOf, storedBytesOf, storedMiddleOf } from './stored-size.ts';

type Finding = Pick<
  Extract<SplitCheckResult, { type: 'checked' }>,
  'bytes' | 'keys' | 'splitKeys' | 'isRough' | 'largeAtBytes'
>;

/** What a small record takes in a compressed table. */
const storedBytesPerKey = 64;

/** Measures regions. A size is an estimate, so writes go on beside the scan without keeping the replaced values for it. */
export class SplitCheckHandler implements TaskHandler<SplitCheckTask, SplitCheckResult> {
  readonly #engine: Engine;
  readonly #closeEngine: (() => Promise<void>) | undefined;

  /** `closeEngine` ends an engine that was opened for this handler alone. */
  constructor(engine: Engine, closeEngine?: () => Promise<void>) {
    this.#engine = engine;
    this.#closeEngine = closeEngine;
  }

  async handle(task: SplitCheckTask, emit: (result: SplitCheckResult) => void): Promise<void> {
    const { regionId, epoch, mode } = task;
    const size = await this.#find(task);
    emit({ type: 'checked', regionId, epoch, mode, ...size });
  }

  async close(): Promise<void> {
    await this.#closeEngine?.();
  }

  async #find(task: SplitCheckTask): Promise<Finding> {
    if (task.growth !== undefined) return this.#measureGrowing(task, task.growth);
    return task.isEstimate === true ? estimateOf(await storedBytesOf(this.#engine, task)) : this.#measure(task);
  }

  /** A region that was found large is only sampled until its tables have shrunk by half. */
  async #measureGrowing(task: SplitCheckTask, growth: GrowthCheck): Promise<Finding> {
    const stored = await storedBytesOf(this.#engine, task);
    if (stored >= growth.maxBytes)
      return { ...(await this.#sampled(task, stored)), splitKeys: await this.#halve(task, stored) };
    if (task.isEstimate === true) return { ...estimateOf(stored), isRough: true };
    const staysLarge = growth.largeAtBytes !== undefined && 2 * stored > growth.largeAtBytes;
    const small = staysLarge || stored >= task.maxBytes ? undefined : await this.#measureIfSmall(task);
    const largeAtBytes = Math.max(stored, staysLarge ? growth.largeAtBytes : 0);
    return small ?? { ...(await this.#sampled(task, Math.max(stored, task.maxBytes))), largeAtBytes };
  }

  async #sampled(task: SplitCheckTask, storedBytes: number): Promise<Finding> {
    return { ...estimateOf(storedBytes), keys: await sampledKeysOf(this.#engine, task), isRough: true };
  }

  async #measureIfSmall(task: SplitCheckTask): Promise<Finding | undefined> {
    let [bytes, keys] = [0, 0];
    for await (const run of readPairs(this.#engine, task)) {
      bytes += run.bytes;
      keys += run.keys;
      if (bytes >= task.maxBytes) return undefined;
    }
    return { bytes, keys, splitKeys: [] };
  }

  async #halve(task: SplitCheckTask, storedBytes: number): Promise<readonly Uint8Array[]> {
    const middle = await storedMiddleOf(this.#engine, task, storedBytes);
    return middle === undefined
      ? (await this.#measure({ ...task, mode: 'middle' })).splitKeys
      : [Uint8Array.from(middle)];
  }

  async #measure(task: SplitCheckTask): Promise<Finding> {
    const finder = new SplitKeyFinder(task);
    const looksForMiddle = task.mode === 'middle';
    for await (const run of readPairs(this.#engine, task)) {
      if (!finder.addWhole(run)) for (const { bound, pair } of run.inOrder()) finder.add(pair, bound);
      if (finder.isDone && !looksForMiddle) break;
    }
    const found = looksForMiddle ? await findMiddle(this.#engine, task, finder.bytes) : finder.finish();
    // A copy of its own: what the engine hands out may be a view of a larger buffer, which would cross the thread whole.
    return { bytes: finder.bytes, keys: finder.keys, splitKeys: found.map((key) => Uint8Array.from(key)) };
  }
}

function estimateOf(storedBytes: number): Finding {
  // A size of 0 would tell the scheduler that the region has not been measured.
  const bytes = 1 + storedBytes;
  return { bytes, keys: Math.floor(bytes / storedBytesPerKey), splitKeys: [] };
}

/** The first key with at least half of the bytes before it; none when a single key has the region for itself. */
async function findMiddle(reader: EngineReader, task: SplitCheckTask, bytes: number): Promise<Uint8Array[]> {
  let before = 0;
  let previous: Uint8Array | undefined;
  let last: Uint8Array | undefined;
  for await (const run of readPairs(reader, task)) {
    for (const { bound, pair } of run.inOrder()) {
      if (previous !== undefined && Buffer.compare(previous, bound) !== 0) {
        if (before * 2 >= bytes) return [bound];
        last = bound;
      }
      previous = bound;
      before += pair.key.length + pair.value.length;
    }
  }
  return last === undefined ? [] : [last];
}
