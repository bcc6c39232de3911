// The scans and totals of a range of entries, in a snapshot or a transaction. What stores cannot do is done here.
import { runSteps, type Steps } from '@flotilla/runtime';
import type { BytePair, ByteRange, PairReader } from '@flotilla/txn-client';
import type { StoredRange } from '../entries/collection-shape.ts';
import { type GappedRange, stretchesOf } from '../entries/stretches.ts';
import type { Accumulation } from './accumulation.ts';
import type { Selector } from './where.ts';

/** The first `limit` selected pairs of a range, in runs as those of `PairReader.scanRuns`. */
export function selectedRuns(
  reader: PairReader,
  range: GappedRange,
  selector: Selector | undefined,
  limit: number,
): AsyncGenerator<Iterable<BytePair>> {
  if (range.gap !== undefined)
    return runsInTurn(
      stretchesOf(range).map((stretch) => selectedRuns(reader, stretch, selector, limit)),
      limit,
    );
  if (selector === undefined) return reader.scanRuns(range, limit);
  if (selector.condition !== undefined) return reader.scanRuns({ ...range, where: selector.condition }, limit);
  return runsSelectedHere(reader, range, selector, limit);
}

/** The first `limit` pairs of several scans, one after the other. Their first runs are asked for together, and so share a request. */
async function* runsInTurn(scans: readonly AsyncGenerator<Iterable<BytePair>>[], limit: number) {
  let left = limit;
  function* taken(run: Iterable<BytePair>): Generator<BytePair> {
    for (const pair of run) {
      left -= 1;
      yield pair;
      if (left === 0) return;
    }
  }
  const begun = await Promise.all(scans.map(async (scan) => ({ scan, first: await scan.next() })));
  for (const { first, scan } of begun) {
    for (let run = first; run.done !== true; run = await scan.next()) {
      yield taken(run.value);
      if (left === 0) return;
    }
  }
}

async function* runsSelectedHere(reader: PairReader, range: ByteRange, selector: Selector, limit: number) {
  let left = limit;
  function* selected(run: Iterable<BytePair>): Generator<BytePair> {
    for (const pair of run) {
      if (!selector.matches(pair)) continue;
      left -= 1;
      yield pair;
      if (left === 0) return;
    }
  }
  if (left === 0) return;
  for await (const run of reader.scanRuns({ ...range, keysOnly: false }, Number.POSITIVE_INFINITY)) {
    yield selected(run);
    if (left === 0) return;
  }
}

/** Adds the entries of a range to some totals. */
export async function aggregateRange(
  reader: PairReader,
  range: StoredRange,
  accumulation: Accumulation,
): Promise<void> {
  await Promise.all(stretchesOf(range).map((stretch) => aggregateStretch(reader, stretch, accumulation)));
}

async function aggregateStretch(reader: PairReader, range: StoredRange, accumulation: Accumulation): Promise<void> {
  if (accumulation.isForStores && reader.addRange !== undefined) return reader.addRange(range, accumulation.totals);
  for await (const run of reader.scanRuns(range, Number.POSITIVE_INFINITY))
    for (const pair of run) accumulation.add(pair);
}

/** Runs long work on what a reader has found. One without an event loop of its own runs it at once. */
export async function inSlices<Result>(reader: PairReader, steps: Steps<Result>): Promise<Result> {
  return reader.inSlices === undefined ? runSteps(steps) : await reader.inSlices(steps);
}

/** Adds the entries with these stored keys to some totals. All of them exist. */
export async function aggregateKeys(
  reader: PairReader,
  keys: readonly Uint8Array[],
  accumulation: Accumulation,
): Promise<void> {
  if (!accumulation.totals.needsValues) for (const key of keys) accumulation.add({ key, value: noValue });
  else if (accumulation.isForStores && reader.addKeys !== undefined) await reader.addKeys(keys, accumulation.totals);
  else for (const pair of await reader.readPairs(keys)) if (pair !== undefined) accumulation.add(pair);
}

/** The pairs of these stored keys in their order, with `undefined` for those that are absent or not selected. */
export async function selectedPairs(
  reader: PairReader,
  keys: readonly Uint8Array[],
  selector: Selector,
): Promise<(BytePair | undefined)[]> {
  if (selector.condition !== undefined && reader.readMatching !== undefined)
    return reader.readMatching(keys, selector.condition);
  return (await reader.readPairs(keys)).map((pair) => (pair && selector.matches(pair) ? pair : undefined));
}

const noValue = new Uint8Array(0);
