import type { TaskHandler } from '@flotilla/actor';
import { dataRanges, type Engine, type EngineReader } from '@flotilla/engine';
import type { SplitCheckResult, SplitCheckTask } from './message.ts';
import { readPairs } from './region-pairs.ts';
import { SplitKeyFinder } from './split-key-finder.ts';

type Finding = Pick<Extract<SplitCheckResult, { type: 'checked' }>, 'bytes' | 'keys' | 'splitKeys'>;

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
    const size = await (task.isEstimate === true ? this.#estimate(task) : this.#measure(task));
    emit({ type: 'checked', regionId, epoch, mode, ...size });
  }

  async close(): Promise<void> {
    await this.#closeEngine?.();
  }

  async #estimate({ endKey, startKey }: SplitCheckTask): Promise<Finding> {
    // A size of 0 would tell the scheduler that the region has not been measured.
    let bytes = 1;
    for (const range of dataRanges(startKey, endKey)) bytes += await this.#engine.approximateSize(range);
    return { bytes, keys: Math.floor(bytes / storedBytesPerKey), splitKeys: [] };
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
