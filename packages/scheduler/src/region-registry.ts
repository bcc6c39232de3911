import { metapb, type schedulerpb } from '@flotilla/protocol';
import { compareKeys, epochOf, findPeer, isEpochStale, isSameEpoch } from '@flotilla/region';
import type { Runtime, Timers } from '@flotilla/runtime';
import { isLagging, isTermStale, type RegionReport, reportOf, unreportedRegion } from '@flotilla/scheduler-client';
import { decodeStored, layoutKeys, regionRange } from './data-layout.ts';
import type { DurableWriter } from './durable-writer.ts';
import { RegionChanges } from './region-changes.ts';
import { doubtEpoch, doubtLeader, StrangeReports } from './report-doubt.ts';
import type { StateReader } from './state-storage.ts';
import { RegionTable } from './view/region-table.ts';
import type { RegionView } from './view/region-view.ts';

/** The outcome of a report. A refused report changed nothing. */
export type ReportOutcome =
  | { readonly type: 'accepted'; readonly report: RegionReport; readonly displaced: readonly number[] }
  | {
      readonly type: 'refused';
      /** `implausible`: no member can have sent it. */
      readonly reason: 'malformed' | 'staleEpoch' | 'staleTerm' | 'implausible';
      readonly message: string;
    };

/**
 * The regions of the cluster, learned from their leaders' reports. Changes of ids, ranges and peers are written in the background,
 * in batches: a restart may find an older state, which the next reports make good, but never two regions that overlap.
 */
export class RegionRegistry {
  readonly #writer: DurableWriter;
  readonly #timers: Timers;
  readonly #strange: StrangeReports;
  readonly #doubtsReports: boolean;
  /** The table from which checkers and schedulers read the regions. */
  readonly table = new RegionTable();
  readonly changes = new RegionChanges();
  /** Regions to write, or to delete when undefined. */
  readonly #unwritten = new Map<number, metapb.Region | undefined>();
  #writing: Promise<void> | undefined;
  #isScheduled = false;
  /** The highest version of a region so far. */
  #latestVersion = 0;

  /** With `doubtsReports`, reports that no member of the region could have sent are refused. */
  constructor(writer: DurableWriter, { clock, timers }: Pick<Runtime, 'clock' | 'timers'>, doubtsReports = true) {
    this.#doubtsReports = doubtsReports;
    this.#writer = writer;
    this.#timers = timers;
    this.#strange = new StrangeReports(clock);
  }

  async load(reader: StateReader): Promise<void> {
    for await (const pairs of reader.iterate(regionRange)) {
      for (const { value } of pairs) this.remember(decodeStored(metapb.Region, value, 'a region'));
    }
  }

  /** Takes in a region that is durable already. */
  remember(region: metapb.Region): void {
    this.table.replace(unreportedRegion(this.#detach(region)));
    this.#noteVersion(region);
  }

  get size(): number {
    return this.table.size;
  }

  getById(regionId: number): RegionView | undefined {
    return this.table.getById(regionId);
  }

  find(key: Uint8Array): RegionView | undefined {
    return this.table.find(key);
  }

  findPrevious(key: Uint8Array): RegionView | undefined {
    return this.table.findPrevious(key);
  }

  scan(startKey: Uint8Array, endKey: Uint8Array, limit: number): RegionView[] {
    return this.table.scan(startKey, endKey, limit);
  }

  /** Records a leader's report unless it is stale. */
  report(heartbeat: schedulerpb.RegionHeartbeatRequest): ReportOutcome {
    const report = checkReport(heartbeat);
    if (typeof report === 'string') return { type: 'refused', reason: 'malformed', message: report };
    const overtakenBy = this.#idOfNewerRegion(report.region);
    if (overtakenBy !== undefined) {
      const message = `region ${report.region.id} is reported as it was before region ${overtakenBy} changed`;
      return { type: 'refused', reason: 'staleEpoch', message };
    }
    const known = this.table.getById(report.region.id);
    if (isTermStale(report.term, known)) {
      const message = `region ${report.region.id} is reported by a leader of term ${report.term}, which has passed`;
      return { type: 'refused', reason: 'staleTerm', message };
    }
    const isAsKnown =
      this.#doubtsReports && known !== undefined && isSameEpoch(epochOf(known.region), epochOf(report.region));
    const doubt = isAsKnown ? doubtLeader(report, known.region) : this.#doubt(report.region);
    if (doubt !== undefined) return { type: 'refused', reason: 'implausible', message: doubt };
    const whole = known === undefined ? report : completed(report, known);
    if (isAsKnown) {
      this.#strange.heard(report.region.id);
      const view = compact(whole, known.region);
      this.changes.note(view, known);
      this.table.update(view);
      return { type: 'accepted', report: whole, displaced: [] };
    }
    return { type: 'accepted', report: whole, displaced: this.#replace(compact(whole, this.#detach(report.region))) };
  }

  /**
   * Takes in the parts of a split that nothing newer has overtaken, all at once, so that nobody sees a gap between them;
   * returns how many that were, and the regions that are no more. The parts' leaders are known from their own reports only.
   */
  reportSplit(parts: readonly metapb.Region[]): { readonly taken: number; readonly displaced: readonly number[] } {
    const current = parts.filter(
      (part) => this.#idOfNewerRegion(part) === undefined && this.#doubt(part) === undefined,
    );
    const known = new Map(current.map((part) => [part.id, this.table.getById(part.id)]));
    const displaced: number[] = [];
    for (const part of current) {
      const earlier = known.get(part.id);
      if (earlier !== undefined && isSameEpoch(epochOf(earlier.region), epochOf(part))) continue;
      const leader = part.peers.find((peer) => peer.id === earlier?.leader?.id);
      const { pendingPeers = [], term = 0, unheardPeerIds } = earlier ?? {};
      const kept = { leader, pendingPeers, term, ...(unheardPeerIds && { unheardPeerIds }) };
      displaced.push(...this.#replace({ ...unreportedRegion(this.#detach(part)), ...kept }));
    }
    return { taken: current.length, displaced: displaced.filter((id) => !parts.some((part) => part.id === id)) };
  }

  /** Resolves once everything reported so far has been written, or could not be. */
  async flush(): Promise<void> {
    while (this.#writing !== undefined || (this.#unwritten.size > 0 && !this.#writer.hasFailed)) {
      this.#writing ??= this.#write();
      await this.#writing;
    }
  }

  /** The reason why the region cannot have evolved from the known regions, or `undefined` if it can. */
  #doubt(region: metapb.Region): string | undefined {
    // Of a cluster of which nothing is known, anything can be true.
    if (this.table.size === 0 || !this.#doubtsReports) return undefined;
    const known = this.table.getById(region.id);
    const replaced = new Set(this.table.overlapping(region.startKey, region.endKey));
    if (known !== undefined) replaced.add(known);
    return doubtEpoch(region, known?.region, this.#latestVersion) ?? this.#strange.doubt(region, [...replaced]);
  }

  /** A copy whose keys do not hold on to the message they were read from, and are shared with the neighbours. */
  #detach(region: metapb.Region): metapb.Region {
    const [startKey, endKey] = [region.startKey, region.endKey].map((key) => {
      return this.table.borderAt(key) ?? new Uint8Array(key);
    }) as [Uint8Array, Uint8Array];
    // The array that was read has room for many more peers.
    return { ...region, startKey, endKey, peers: region.peers.slice() };
  }

  #noteVersion(region: metapb.Region): void {
    this.#latestVersion = Math.max(this.#latestVersion, epochOf(region).version);
  }

  /** Returns the ids of other regions that are no more. */
  #replace(view: RegionView): number[] {
    this.#noteVersion(view.region);
    this.changes.note(view);
    const displaced = this.table.replace(view).map(({ region }) => region.id);
    for (const regionId of displaced) this.#unwritten.set(regionId, undefined);
    this.#unwritten.set(view.region.id, view.region);
    this.#writeSoon();
    return displaced.filter((regionId) => regionId !== view.region.id);
  }

  #writeSoon(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#timers.defer(() => {
      this.#isScheduled = false;
      void this.flush();
    });
  }

  /** Writes all pending changes in one batch. Never rejects: the writer has told of the failure and refuses everything from then on. */
  async #write(): Promise<void> {
    const changes = [...this.#unwritten];
    this.#unwritten.clear();
    try {
      await this.#writer.write((batch) => {
        for (const [regionId, region] of changes) {
          if (region === undefined) batch.delete(layoutKeys.region(regionId));
          else batch.put(layoutKeys.region(regionId), metapb.Region.encode(region));
        }
      });
    } catch {
      this.#unwritten.clear();
    } finally {
      this.#writing = undefined;
    }
  }

  /**
   * The id of a known region that a report is older than. At any key, each region that ever held it has a version of its
   * own, so of two that overlap the one with the higher version is the newer.
   */
  #idOfNewerRegion(region: metapb.Region): number | undefined {
    const epoch = epochOf(region);
    const known = this.table.getById(region.id);
    if (known !== undefined) {
      const knownEpoch = epochOf(known.region);
      if (isEpochStale(epoch, knownEpoch)) return region.id;
      if (epoch.version === knownEpoch.version) return isSameRange(region, known.region) ? undefined : region.id;
    }
    for (const other of this.table.overlapping(region.startKey, region.endKey)) {
      if (other.region.id !== region.id && epochOf(other.region).version >= epoch.version) return other.region.id;
    }
    return undefined;
  }
}

/** The report, or what is wrong with it. */
function checkReport(heartbeat: schedulerpb.RegionHeartbeatRequest): RegionReport | string {
  const { region, leader } = heartbeat;
  if (region === undefined || region.id < 1) return 'region: missing, or without an id';
  if (region.regionEpoch === undefined) return `region.region_epoch: missing in region ${region.id}`;
  if (region.endKey.length > 0 && compareKeys(region.startKey, region.endKey) >= 0) {
    return `region.start_key: not below the end key in region ${region.id}`;
  }
  if (leader === undefined || !region.peers.some((peer) => peer.id === leader.id)) {
    return `leader: missing, or not one of the peers of region ${region.id}`;
  }
  return reportOf(heartbeat, region, leader);
}

/** Fills in what a new leader does not know yet from the report before: the region's size, and which of its unheard peers lag. */
function completed(report: RegionReport, known: RegionView): RegionReport {
  const keepsSize = report.approximateSize === 0 && epochOf(report.region).version === epochOf(known.region).version;
  const { approximateSize, approximateKeys } = keepsSize ? known : report;
  const unheardPeerIds = report.unheardPeerIds?.filter((id) => {
    const former = findPeer(known.region, id);
    return former !== undefined && !isLagging(former, known);
  });
  return { ...report, approximateSize, approximateKeys, ...(unheardPeerIds && { unheardPeerIds }) };
}

const none: readonly never[] = [];

/**
 * The stored form of a report. Most of a million reports have no pending peers, no down peers and no traffic, so they share those
 * empty values.
 */
function compact(report: RegionReport, region: metapb.Region): RegionView {
  const { leader, pendingPeers, downPeers, approximateSize, approximateKeys, flow, term, neverMerges } = report;
  const isIdle = flow === undefined || (flow.bytesRead === 0 && flow.bytesWritten === 0);
  return {
    region,
    leader: region.peers.find(({ id }) => id === leader.id) ?? leader,
    pendingPeers: pendingPeers.length === 0 ? none : pendingPeers,
    downPeers: downPeers.length === 0 ? none : downPeers,
    approximateSize,
    approximateKeys,
    flow: isIdle ? undefined : flow,
    term,
    ...(report.unheardPeerIds?.length ? { unheardPeerIds: report.unheardPeerIds } : {}),
    ...(report.unfitPeerIds && { unfitPeerIds: report.unfitPeerIds }),
    ...(neverMerges === true ? { neverMerges } : {}),
  };
}

function isSameRange(left: metapb.Region, right: metapb.Region): boolean {
  return compareKeys(left.startKey, right.startKey) === 0 && compareKeys(left.endKey, right.endKey) === 0;
}
