import type { Heat, HeatChange, HeatColumn } from '../api/regions.ts';
import { heatKeptMs } from '../history/store-history.ts';
import { HeatLayout, type KeyedRegion } from './heat-layout.ts';
import type { HeatMinutes } from './heat-memory.ts';

/** The heat map at one moment. Unchanged parts are the same objects in later pictures. */
export interface HeatPicture {
  readonly layout: HeatLayout;
  /** A minute each, without gaps. */
  readonly columns: readonly HeatColumn[];
}

/** The source of the heat map's data. */
export interface HeatSource {
  readonly minutes: HeatMinutes;
  takeChanged(): ReadonlySet<number>;
}

const minuteMs = 60_000;
/** The least number of minutes that a map shows, even for a cluster that is younger. */
const leastMinutes = 10;
/** The interval between layouts grows with the number of regions: ten thousand are laid out every five minutes. */
const layoutIntervalPerRegionMs = 30;

interface DrawnColumn {
  readonly column: HeatColumn;
  /** The seconds of the minute that had passed. */
  readonly seconds: number;
}

/** Keeps the map of the last hours, of which only the newest minutes change from one look to the next. */
export class HeatMap {
  readonly #source: HeatSource;
  #layout: HeatLayout | undefined;
  #laidOutAtMs = 0;
  #drawn = new Map<number, DrawnColumn>();

  constructor(source: HeatSource) {
    this.#source = source;
  }

  /** @param regions In key order. */
  draw(regions: readonly { readonly region: KeyedRegion | undefined }[], nowMs: number): HeatPicture {
    const { minutes } = this.#source;
    const changed = this.#source.takeChanged();
    let layout = this.#layout;
    if (layout === undefined || nowMs - this.#laidOutAtMs >= regions.length * layoutIntervalPerRegionMs) {
      const present = regions.flatMap(({ region }) => region ?? []);
      layout = new HeatLayout(present, minutes);
      this.#layout = layout;
      this.#laidOutAtMs = nowMs;
      this.#drawn = new Map();
    }
    const drawn = new Map<number, DrawnColumn>();
    for (const atMs of minutesOf(minutes, nowMs)) {
      // The last minute has not ended: its keys came in fewer seconds.
      const seconds = Math.max(10, Math.min(minuteMs, nowMs - atMs) / 1_000);
      const known = this.#drawn.get(atMs);
      const isCurrent = known?.seconds === seconds && !changed.has(atMs);
      const column = isCurrent ? known.column : layout.column(atMs, seconds, minutes.get(atMs)?.values() ?? []);
      drawn.set(atMs, { column, seconds });
    }
    this.#drawn = drawn;
    return { layout, columns: Array.from(drawn.values(), ({ column }) => column) };
  }
}

/** The whole map. */
export function wholeHeat({ layout, columns }: HeatPicture): Heat {
  return {
    atMs: columns.map(({ atMs }) => atMs),
    rows: layout.headings.map((heading, row) => ({
      ...heading,
      writes: columns.map(({ writes }) => writes[row] ?? 0),
      reads: columns.map(({ reads }) => reads[row] ?? 0),
    })),
  };
}

/** The event for a viewer who has the map `before`: the changed minutes, or the whole map when its rows have changed. */
export function heatNews(picture: HeatPicture, before: HeatPicture | undefined): Heat | HeatChange | undefined {
  if (picture.layout !== before?.layout) return wholeHeat(picture);
  const seen = new Set(before.columns);
  const latest = picture.columns.filter((column) => !seen.has(column));
  return latest.length === 0 ? undefined : { firstAtMs: picture.columns[0]?.atMs ?? 0, latest };
}

/** The minutes that are shown: since the first that is known, as long as it is not too old. */
function minutesOf(minutes: HeatMinutes, nowMs: number): number[] {
  const last = nowMs - (nowMs % minuteMs);
  const earliest = Math.min(...minutes.keys(), last - (leastMinutes - 1) * minuteMs);
  const first = Math.max(last - heatKeptMs + minuteMs, earliest);
  return Array.from({ length: (last - first) / minuteMs + 1 }, (_, index) => first + index * minuteMs);
}
