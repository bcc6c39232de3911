import type { Engine, KeyRange, KeyValue } from '@flotilla/engine';
import type { OnProgress } from './check-progress.ts';

/** All keys of a database. */
export const everything: KeyRange = { start: new Uint8Array(0) };

/** Bytes of pairs after which the progress is measured anew. */
const measureBytes = 8 * 1024 * 1024;

/** The pairs of a range, in order. The progress is that through the whole database. */
export async function* readPairs(
  engine: Engine,
  range: KeyRange,
  signal: AbortSignal,
  onProgress: OnProgress,
): AsyncGenerator<readonly KeyValue[]> {
  const totalBytes = await engine.approximateSize(everything);
  let unmeasuredBytes = 0;
  for await (const pairs of engine.iterate(range, 1024)) {
    signal.throwIfAborted();
    yield pairs;
    for (const { key, value } of pairs) unmeasuredBytes += key.length + value.length;
    if (unmeasuredBytes < measureBytes) continue;
    unmeasuredBytes = 0;
    onProgress(await engine.approximateSize({ ...everything, end: pairs.at(-1)?.key }), totalBytes);
  }
}
