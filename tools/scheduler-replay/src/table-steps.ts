import { Buffer } from 'node:buffer';
import { type metapb, schedulerpb } from '@flotilla/protocol';
import { SchedulerError } from '@flotilla/scheduler-client';
import { CaseFailure, type CaseStep, expectThat, type StatedRegion } from './case-file.ts';
import type { StatedCluster } from './stated-cluster.ts';
import { restated, viewOf } from './stated-region.ts';

const noKey = new Uint8Array(0);

/** Plays the steps that report to the region table and query it. */
export class TableSteps {
  readonly #cluster: StatedCluster;

  constructor(cluster: StatedCluster) {
    this.#cluster = cluster;
  }

  report(step: CaseStep): void {
    const { region: id, ...fields } = step['report'] as Omit<StatedRegion, 'id'> & { readonly region: number };
    const stated = restated(this.#cluster.regions.get(id), { ...fields, id });
    const { region, leader, ...condition } = viewOf(stated);
    const heartbeat = schedulerpb.RegionHeartbeatRequest.create({ region, leader, ...condition });
    const result = this.#cluster.core.regionHeartbeat(heartbeat);
    const found = result.type === 'answered' ? 'accepted' : 'stale';
    if (found === 'accepted') this.#cluster.regions.set(id, stated);
    expectThat(found === step['expect'], step['expect'], found);
  }

  find(step: CaseStep): void {
    this.#compare(step, this.#cluster.core.getRegion(keyOf(step['find']))?.region.id ?? null);
  }

  previous(step: CaseStep): void {
    this.#compare(step, this.#cluster.core.getPreviousRegion(keyOf(step['previous']))?.region.id ?? null);
  }

  neighbours(step: CaseStep): void {
    const { regions } = this.#cluster.core.placement;
    const view = regions.getById(Number(step['neighbours']));
    const found = view === undefined ? [null, null] : regions.neighbours(view).map((each) => each?.region.id ?? null);
    this.#compare(step, found);
  }

  scan(step: CaseStep): void {
    const { start, end, limit } = step['scan'] as {
      readonly start: string;
      readonly end?: string;
      readonly limit: number;
    };
    const found = this.#cluster.core.scanRegions(keyOf(start), end === undefined ? noKey : keyOf(end), limit);
    this.#compare(
      step,
      found.map(({ region }) => region.id),
    );
  }

  regionCount(step: CaseStep): void {
    const found = this.#cluster.core.placement.regions.size;
    expectThat(found === (step['expect'] ?? step['regionCount']), step['regionCount'], found);
  }

  storeCounts(step: CaseStep): void {
    const holdings = this.#cluster.core.placement.regions.holdingsOf(Number(step['storeCounts']));
    const found = { regions: holdings.regionCount, leaders: holdings.leaderCount, pending: holdings.pendingCount };
    const expected = step['expect'] as Readonly<Record<string, number>>;
    const isSame = Object.entries(expected).every(([field, value]) => found[field as keyof typeof found] === value);
    expectThat(isSame, expected, found);
  }

  splitReport(step: CaseStep): void {
    const parts = (step['splitReport'] as readonly (Omit<StatedRegion, 'id'> & { readonly region: number })[]).map(
      ({ region: id, ...fields }): metapb.Region => viewOf({ peers: [1], ...fields, id }).region,
    );
    const found = this.#reportSplit(parts);
    expectThat(found === step['expect'], step['expect'], found);
  }

  #reportSplit(parts: readonly metapb.Region[]): string {
    try {
      this.#cluster.core.reportSplit(parts);
      return 'accepted';
    } catch (error) {
      if (!(error instanceof SchedulerError)) throw error;
      // Parts that newer reports have overtaken change nothing, which is no fault of theirs.
      return error.code === 'regionNotFound' ? 'accepted' : 'refused';
    }
  }

  #compare(step: CaseStep, found: unknown): void {
    if (JSON.stringify(found) !== JSON.stringify(step['expect'])) throw new CaseFailure(step['expect'], found);
  }
}

function keyOf(text: unknown): Uint8Array {
  return Buffer.from(String(text));
}
