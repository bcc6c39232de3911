import { dataRange, dataRanges, type Engine } from '@flotilla/engine';
import { compareKeys, type KeyRange } from '@flotilla/region';
import { readPairs } from './region-pairs.ts';

/** Keys that differ only beyond so many bytes are not told apart. */
const maxPrefixBytes = 256;

/** The sample of each column family from which its records are extrapolated. */
const sampleLimits = { limit: 1_024, maxBytes: 1024 * 1024 };
/** The tables' indexes go by blocks, and so tell little of a shorter range. */
const leastTellingBytes = 32 * 1024;

/** What a range takes in the database's tables, by their indexes. The tables are compressed, and lack the latest writes. */
export async function storedBytesOf(engine: Engine, { endKey, startKey }: KeyRange): Promise<number> {
  let bytes = 0;
  for (const range of dataRanges(startKey, endKey)) bytes += await engine.approximateSize(range);
  return bytes;
}

/** The records of a range, by what the first ones of each column family take in the tables. */
export async function sampledKeysOf(engine: Engine, { endKey, startKey }: KeyRange): Promise<number> {
  let keys = 0;
  for (const family of ['default', 'write', 'history'] as const) {
    const range = dataRange(family, startKey, endKey);
    const sample = await engine.scan({ ...range, ...sampleLimits });
    const last = sample.at(-1)?.key;
    if (last === undefined) continue;
    const stored = await engine.approximateSize({ ...range, end: last });
    const bytes =
      stored >= leastTellingBytes ? stored : sample.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
    keys += Math.round(sample.length * (1 + (await engine.approximateSize({ ...range, start: last })) / bytes));
  }
  return keys;
}

/** A key near the middle of a range that takes `bytes` in the tables, found byte by byte from their indexes; `undefined` if they show none. */
export async function storedMiddleOf(engine: Engine, range: KeyRange, bytes: number): Promise<Uint8Array | undefined> {
  const shareBefore = async (endKey: Uint8Array): Promise<number> => {
    if (compareKeys(endKey, range.startKey) <= 0) return 0;
    if (range.endKey.length > 0 && compareKeys(endKey, range.endKey) >= 0) return 1;
    return (await storedBytesOf(engine, { startKey: range.startKey, endKey })) / bytes;
  };
  let prefix = new Uint8Array(0);
  while ((await shareBefore(prefix)) < 0.4) {
    if (prefix.length === maxPrefixBytes) return undefined;
    let byte = 0;
    for (let bit = 128; bit > 0; bit >>= 1) {
      if ((await shareBefore(Uint8Array.of(...prefix, byte | bit))) <= 0.5) byte |= bit;
    }
    prefix = Uint8Array.of(...prefix, byte);
  }
  // The prefix itself may lie among the versions of one key.
  for await (const run of readPairs(engine, { startKey: prefix, endKey: range.endKey })) {
    const bound = run.inOrder()[0]?.bound;
    return bound !== undefined && (await shareBefore(bound)) > 0 ? bound : undefined;
  }
  return undefined;
}
