import type { schedulerpb } from '@flotilla/protocol';
import type { Clock } from '@flotilla/runtime';
import { heavyTraffic } from '../balance/hot-region.ts';
import type { HeatView, RegionTraffic } from './cluster-view.ts';

/** Traffic is judged by the minute, however often a region reports. */
const minuteMs = 60_000;
/** Reports may come a little early. */
const almostMinuteMs = 0.98 * minuteMs;
/** A region that has not reported for so long has no traffic. */
const forgottenAfterMs = 3 * minuteMs;

interface Heat {
  /** Heavy minutes, less those that were not. */
  hits: number;
  wasWeak: boolean;
  traffic: RegionTraffic;
  /** The traffic accumulated since the last full minute. */
  bytesRead: number;
  bytesWritten: number;
  coveredMs: number;
  reportedAtMs: number;
}

const noTraffic: RegionTraffic = { read: 0, write: 0 };

/**
 * Which regions have had heavy traffic for some minutes in a row. One minute without takes back one with; a second one in a row
 * ends it.
 */
export class HotRegions implements HeatView {
  readonly #clock: Clock;
  readonly #hotHits: () => number;
  readonly #regions = new Map<number, Heat>();

  constructor(clock: Clock, hotHits: () => number) {
    this.#clock = clock;
    this.#hotHits = hotHits;
  }

  /** Records a region's traffic since its last report. */
  observe(regionId: number, flow: schedulerpb.RegionFlow | undefined): void {
    if (flow === undefined || flow.intervalMs === 0) return;
    const heat = this.#regions.get(regionId) ?? this.#begin(regionId, flow);
    if (heat === undefined) return;
    heat.bytesRead += flow.bytesRead;
    heat.bytesWritten += flow.bytesWritten;
    heat.coveredMs += flow.intervalMs;
    heat.reportedAtMs = this.#clock.monotonicMs();
    if (heat.coveredMs >= almostMinuteMs) this.#judge(regionId, heat);
  }

  isHot(regionId: number): boolean {
    const heat = this.#regions.get(regionId);
    return heat !== undefined && heat.hits > this.#hotHits() && !this.#isForgotten(heat);
  }

  trafficOf(regionId: number): RegionTraffic {
    return this.#regions.get(regionId)?.traffic ?? noTraffic;
  }

  *hotRegions(): IterableIterator<number> {
    for (const [regionId, heat] of this.#regions) {
      if (this.#isForgotten(heat)) this.#regions.delete(regionId);
      else if (this.isHot(regionId)) yield regionId;
    }
  }

  /** Regions without any traffic, which are most, cost nothing. */
  #begin(regionId: number, flow: schedulerpb.RegionFlow): Heat | undefined {
    if (flow.bytesRead === 0 && flow.bytesWritten === 0) return undefined;
    const gathered = { bytesRead: 0, bytesWritten: 0, coveredMs: 0, reportedAtMs: 0 };
    const heat: Heat = { hits: 0, wasWeak: false, traffic: noTraffic, ...gathered };
    this.#regions.set(regionId, heat);
    return heat;
  }

  #judge(regionId: number, heat: Heat): void {
    const perSecond = 1000 / heat.coveredMs;
    heat.traffic = { read: heat.bytesRead * perSecond, write: heat.bytesWritten * perSecond };
    const isHeavy = heat.traffic.read >= heavyTraffic.read || heat.traffic.write >= heavyTraffic.write;
    heat.hits += isHeavy ? 1 : -1;
    const hasEnded = !isHeavy && (heat.wasWeak || heat.hits <= 0);
    heat.wasWeak = !isHeavy;
    heat.bytesRead = 0;
    heat.bytesWritten = 0;
    heat.coveredMs = 0;
    if (hasEnded) this.#regions.delete(regionId);
  }

  #isForgotten({ reportedAtMs }: Heat): boolean {
    return this.#clock.monotonicMs() - reportedAtMs > forgottenAfterMs;
  }
}
