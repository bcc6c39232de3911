import { expect, test } from 'vitest';
import { mergeHeat } from '../pages/heat-table.ts';
import type { Heat } from '../src/api/regions.ts';
import { HeatMap, heatNews, wholeHeat } from '../src/heat/heat-map.ts';
import type { StoreMinute } from '../src/heat/heat-memory.ts';

const minuteMs = 60_000;
const key = (text: string) => Buffer.from(text === '' ? '' : `r${text}`);
const region = (id: number, start: string, end: string) => ({
  region: { id, startKey: key(start), endKey: key(end) },
});

/** What two stores tell, a minute after the other. */
class Stores {
  readonly minutes = new Map<number, Map<number, StoreMinute>>();
  #changed = new Set<number>();

  tell(minute: number, storeId: number, ...busy: readonly (readonly [start: string, end: string, keys: number])[]) {
    const stores = this.minutes.get(minute * minuteMs) ?? new Map();
    this.minutes.set(minute * minuteMs, stores);
    this.#changed.add(minute * minuteMs);
    stores.set(storeId, {
      ranges: busy.map(([start, end]) => ({ startKey: key(start), endKey: key(end) })),
      keysWritten: busy.map(([, , keys]) => keys),
      keysRead: busy.map(() => 0),
    });
  }

  takeChanged(): ReadonlySet<number> {
    const changed = this.#changed;
    this.#changed = new Set();
    return changed;
  }
}

const three = [region(1, '', 'g'), region(2, 'g', 'p'), region(3, 'p', '')];

test('lays what the stores tell over time and keys, with the minutes before as cold', () => {
  const stores = new Stores();
  stores.tell(28, 1, ['', 'g', 60]);
  stores.tell(29, 2, ['p', '', 6_000], ['', 'g', 120]);
  const { atMs, rows } = wholeHeat(new HeatMap(stores).draw(three, 30 * minuteMs));
  expect([atMs.length, atMs.at(-1)]).toEqual([10, 30 * minuteMs]);
  expect(rows.map(({ regionId, writes }) => [regionId, writes.slice(-3)])).toEqual([
    [1, [1, 2, 0]],
    [2, [0, 0, 0]],
    [3, [0, 100, 0]],
  ]);
  expect(rows[1]?.keys).toBe('g – p');
});

test('spreads the past of a region over those that it was split into', () => {
  const stores = new Stores();
  stores.tell(29, 1, ['g', 'p', 120]);
  const regions = [region(1, '', 'g'), region(5, 'g', 'k'), region(6, 'k', 'p'), region(3, 'p', '')];
  const { rows } = wholeHeat(new HeatMap(stores).draw(regions, 30 * minuteMs));
  expect(rows.map(({ writes }) => writes.at(-2))).toEqual([0, 1, 1, 0]);
});

const name = (id: number) => (id === 0 || id === 10_000 ? '' : String(id).padStart(5, '0'));
const many = Array.from({ length: 10_000 }, (_, id) => region(id + 1, name(id), name(id + 1)));

test('gives ten thousand regions few rows, and the busy ones their own', () => {
  const stores = new Stores();
  stores.tell(29, 1, [name(7_000), name(7_001), 600]);
  const { rows } = wholeHeat(new HeatMap(stores).draw(many, 30 * minuteMs));
  expect(rows.length).toBeLessThan(130);
  expect(rows.reduce((sum, { regionCount }) => sum + regionCount, 0)).toBe(10_000);
  expect(rows.find(({ regionId }) => regionId === 7_001)).toMatchObject({ regionCount: 1 });
});

test('tells a page the minutes that have changed, from which it makes the same map', () => {
  const stores = new Stores();
  stores.tell(28, 1, [name(5), name(6), 60]);
  const map = new HeatMap(stores);
  let seen = map.draw(many, 28.5 * minuteMs);
  let page = mergeHeat(heatNews(seen, undefined) as Heat, undefined);
  stores.tell(28, 2, [name(7_000), name(7_001), 600]);
  for (const minute of [29, 29.2, 29.4]) {
    stores.tell(Math.floor(minute), 1, [name(5), name(6), 100 * minute]);
    const next = map.draw(many, minute * minuteMs);
    const news = heatNews(next, seen);
    expect(news).toMatchObject({ latest: expect.any(Array) });
    page = mergeHeat(news ?? page, page);
    expect(page).toEqual(wholeHeat(next));
    seen = next;
  }
  expect(heatNews(seen, seen)).toBeUndefined();
  // After five minutes the busy regions get their rows anew.
  expect(heatNews(map.draw(many, 34 * minuteMs), seen)).toHaveProperty('rows');
});
