import { expect, test } from 'vitest';
import { FlushCauses } from '../../src/reclaim/flush-causes.ts';

const mb = 1e6;

/** The minutes at which a cause flushes, in an hour of steady writes. The cause is told the minutes since its last flush. */
function flushes(
  tableMb: number,
  mbPerMinute: number,
  ask: (causes: FlushCauses, minutes: number) => boolean,
  removedMbBy = (_minute: number): number => 0,
): number[] {
  const causes = new FlushCauses(0);
  const found: number[] = [];
  let log = { newest: 0, bytes: mb };
  for (let nowMs = 5_000; nowMs <= 3_600_000; nowMs += 5_000) {
    const minute = nowMs / 60_000;
    log = { ...log, bytes: log.bytes + (mbPerMinute * mb) / 12 };
    const [writtenBytes, removedBytes] = [minute * mbPerMinute * mb, removedMbBy(minute) * mb];
    causes.see({ nowMs, log, tableBytes: tableMb * mb, writtenBytes, removedBytes });
    const isEarly = ask(causes, minute - (found.at(-1) ?? 0));
    if (isEarly) {
      found.push(minute);
      causes.reclaimed(nowMs);
    }
    if (isEarly || log.bytes >= 64 * mb) log = { newest: log.newest + 1, bytes: 0 };
  }
  return found;
}

test('a slow buffer is flushed about once a minute in a small database, and fills up in a large one', () => {
  expect(flushes(50, 15, (causes) => causes.forSlowBuffer())).toHaveLength(55);
  expect(flushes(200, 15, (causes) => causes.forSlowBuffer())).toEqual([]);
});

test('tables that each rewrite leaves behind again cause no loop, and do not stay for ever', () => {
  expect(flushes(200, 15, (causes) => causes.forLeftTables(200 * mb))).toEqual([]);
  expect(flushes(64, 15, (causes) => causes.forLeftTables(64 * mb)).length).toBeLessThan(60);
  expect(flushes(200, 0, (causes) => causes.forLeftTables(200 * mb))[0]).toBe(5);
  expect(flushes(0, 15, (causes) => causes.forLeftTables(0))).toEqual([]);
});

test('steady deletes are compacted the more rarely, the larger the database is', () => {
  const countIn = (tableMb: number) =>
    flushes(
      tableMb,
      15,
      (causes, minutes) => causes.forDeletes(minutes * 6 * mb),
      (minute) => minute * 6,
    ).length;
  expect([200, 2_000, 20_000].map(countIn)).toEqual([4, 1, 0]);
});

test('deletes wait unless they are most of the database, the database rests, or space is scarce', () => {
  expect(flushes(2_000, 15, (causes) => causes.forDeletes(50 * mb, 10_000 * mb))).toEqual([]);
  expect(flushes(2_000, 15, (causes) => causes.forDeletes(1_400 * mb))[0]).toBeLessThan(0.1);
  expect(flushes(2_000, 0, (causes) => causes.forDeletes(50 * mb))[0]).toBeLessThan(0.1);
  expect(flushes(2_000, 15, (causes) => causes.forDeletes(50 * mb, 900 * mb))[0]).toBeLessThan(0.1);
});

test('each bulk deletion gets one compaction as soon as it has ended, however large the database is', () => {
  // 62 MB go within the 10th minute, and again within the 12th.
  const removedMbBy = (minute: number) =>
    62 * [9, 11].reduce((sum, from) => sum + Math.min(1, Math.max(0, minute - from)), 0);
  const found = flushes(20_000, 0.6, (causes) => causes.forDeletes(62 * mb), removedMbBy);
  expect(found.map((minute) => Math.round(minute * 60))).toEqual([605, 725]);
});

test('a load that deletes all that it writes makes no bulk deletion, nor does a deletion of less than 32 MiB', () => {
  const ask = (causes: FlushCauses) => causes.forDeletes(62 * mb);
  expect(flushes(20_000, 100, ask, (minute) => 100 * Math.max(0, minute - 10))).toEqual([]);
  expect(flushes(20_000, 6, ask, (minute) => 30 * Math.floor(minute / 5))).toEqual([]);
});
