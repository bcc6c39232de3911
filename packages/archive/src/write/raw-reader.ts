// Raw keys have no versions, so their changes are found in the raft logs: each leader names the keys that were written behind a place in
// its log, with their present values. Where a log does not tell, the keys of that range are copied anew. So the cost follows what has
// changed, and is at worst that of a region's raw keys.
//
// Invariants:
// - The blocks that were given up to the end of a read have every write that was acknowledged before the read began.
// - Of the blocks that name a key, the last has the newest value. So the regions are read one after the other.
// - The records of a program's machine are those of one entry at the end of a read. So the writes made during a copy are read after it.
import { flotillapb, type kvrpcpb, type metapb } from '@flotilla/protocol';
import {
  compareKeys,
  endsAfter,
  epochOf,
  groupOfRange,
  isSameEpoch,
  type KeyRange,
  overlap,
  successorOf,
} from '@flotilla/region';
import { poll, retryPolicies } from '@flotilla/runtime';
import { RegionRequests } from '@flotilla/txn-client';
import { rawFamilies, rawRanges } from '../raw-keys.ts';
import type { ArchivedDatabase } from './archived-database.ts';
import { type LogPosition, LogPositions } from './log-positions.ts';
import { type LedRegion, rangesOutside } from './region-survey.ts';
import type { SessionParts } from './session-parts.ts';

/** Takes changes of raw keys, and resolves when there is room for more. */
export type TakeRawChanges = (changes: flotillapb.RawChanges) => Promise<void>;

const timeoutMs = 10_000;

/** Reads the changes of raw keys from their regions. */
export class RawReader {
  readonly #parts: SessionParts;
  readonly #database: ArchivedDatabase;
  readonly #requests: RegionRequests;

  constructor(parts: SessionParts, database: ArchivedDatabase) {
    this.#parts = parts;
    this.#database = database;
    this.#requests = new RegionRequests(database.routing.caller, database.routing.directory);
  }

  /** The positions behind which all later writes lie. */
  presentPositions(): Promise<LogPositions> {
    return this.read(new LogPositions(), [], undefined);
  }

  /** Gives `take` the changes behind some positions, and resolves with the positions behind those changes. `led` was just surveyed. */
  async read(before: LogPositions, led: readonly LedRegion[], take: TakeRawChanges | undefined): Promise<LogPositions> {
    const unchanged = led.filter(
      (one) => one.isApplying !== true && before.indexOf(one.region.id) === one.appliedIndex,
    );
    const reached = new Map<number, LogPosition>();
    for (const { appliedIndex: index, region } of unchanged) reached.set(region.id, { index, region });
    let last: metapb.Region | undefined;
    for (const range of rawRanges.flatMap((raw) => rangesOutside(raw, unchanged))) {
      while (last === undefined || (last.endKey.length > 0 && endsAfter(range, last.endKey))) {
        const key = last === undefined || compareKeys(last.endKey, range.startKey) < 0 ? range.startKey : last.endKey;
        const position = await this.#readRegion(key, before, take);
        last = position.region;
        reached.set(last.id, position);
      }
    }
    return new LogPositions(reached);
  }

  /** Reads the log of a key's region up to the entry that the region had committed at the first answer, or since its range last changed. */
  async #readRegion(key: Uint8Array, before: LogPositions, take: TakeRawChanges | undefined) {
    const { limits, runtime, signal } = this.#parts;
    const { readRawChanges } = flotillapb.Commits;
    let last: { region: metapb.Region; logRegionId: number; logIndex: number; goal: number | undefined } | undefined;
    const build = (context: kvrpcpb.Context, region: metapb.Region): flotillapb.ReadRawChangesRequest => {
      const { logIndex, logRegionId } = last?.region.id === region.id ? last : before.of(region);
      const ranges = rawRanges.filter((range) => overlap(range, region));
      return { context, ranges, logRegionId, logIndex, maxBytes: limits.rawPageBytes };
    };
    const ask = async () => {
      const answer = await this.#requests.byClusterKey('archive', key, readRawChanges, build, { signal, timeoutMs });
      const { region, response } = answer;
      const same =
        last?.region.id === region.id && isSameEpoch(epochOf(last.region), epochOf(region)) ? last : undefined;
      // The region has yet to apply its next entry.
      const isSamePlace = same?.logRegionId === response.logRegionId && same.logIndex === response.logIndex;
      if (isSamePlace && same.goal !== undefined) return undefined;
      return { ...response, region, goal: same?.goal ?? response.commitIndex };
    };
    do {
      const { changes, unknownRanges, ...reached } = await poll(
        runtime,
        { policy: retryPolicies.inProcess, signal },
        ask,
      );
      if (take !== undefined) {
        if (changes.length > 0) await take(flotillapb.RawChanges.create({ changes }));
        for (const range of unknownRanges) await this.#copy(range, take);
      }
      const isFuzzy = take !== undefined && unknownRanges.length > 0 && groupOfRange(reached.region) !== undefined;
      last = isFuzzy ? { ...reached, goal: undefined } : reached;
    } while (last.logRegionId !== last.region.id || last.goal === undefined || last.logIndex < last.goal);
    return { index: last.logIndex, region: last.region };
  }

  /** Gives all keys of a range. Each page replaces its part of the range, so that deleted keys go too. */
  async #copy({ endKey, startKey }: KeyRange, take: TakeRawChanges): Promise<void> {
    const { signal } = this.#parts;
    for (const cf of rawFamilies) {
      let from = startKey;
      const replace = async (to: Uint8Array, changes: readonly flotillapb.RawChange[]): Promise<void> => {
        await take({ changes, replacedCf: cf, replaced: { startKey: from, endKey: to } });
        from = to;
      };
      const pages = this.#database.records.scanPages({ start: startKey, end: endKey }, { columnFamily: cf, signal });
      for await (const pairs of pages) {
        const changes = pairs.map(({ key, value }) => ({ cf, key, value, isDeleted: false }));
        const lastKey = pairs.at(-1)?.key;
        if (lastKey !== undefined) await replace(successorOf(lastKey), changes);
      }
      if (endsAfter({ startKey, endKey }, from)) await replace(endKey, []);
    }
  }
}
