import type { StoreReport } from '@flotilla/client';
import { type flotillapb, type metapb, raft_serverpb } from '@flotilla/protocol';
import {
  conditionOf,
  findingText,
  isProblem,
  judgeHealth,
  judgeTolerance,
  labelsOfStore,
  type RegionWithLeader,
  type ToleranceFacts,
  versionStatusOf,
} from '@flotilla/scheduler-client';
import { archiveJson, archiveLine } from '../archive/archive-status.ts';
import type { Command, CommandContext } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { findingLines } from '../finding-lines.ts';
import { clusterKeyText } from '../key-range-text.ts';
import { TextTable } from '../text-table.ts';
import type { ClusterOverview } from './cluster-overview.ts';
import { askInTime, LostMajorityError } from './lost-majority.ts';
import { hotSpotsOf } from './status-hot-spots.ts';
import { renderStatus } from './status-table.ts';
import { renderVersion } from './status-version.ts';
import { storeMetricsJson } from './store-load.ts';
import { askCluster, renderTolerance, toleranceJson } from './tolerance-report.ts';

/** Arguments of `status`. */
export interface StatusArguments {
  /** Whether the exit code says if the cluster is well. */
  readonly check?: boolean | undefined;
}

/** `status`: stores, regions, the losses that the cluster survives and the findings on its health, as tables or with `--json` as one object. */
export const status: Command<StatusArguments> = async (context, { check = false }) => {
  const { options, runtime, terminal } = context;
  const { clusterId, facts, regions } = await askInTime(context, async (connection, deadline) => {
    const [facts, regions] = await Promise.all([
      askCluster(context, connection, deadline),
      connection.regions(deadline.signal),
    ]);
    return { clusterId: connection.clusterId, facts, regions };
  }).catch(async (error: unknown) => {
    if (error instanceof LostMajorityError) await reportMembers(context, error);
    throw error;
  });
  const overview = overviewOf(clusterId, facts.stores, regions, facts.setLabels);
  const clusterVersion = versionStatusOf(facts.stores);
  const tolerance = judgeTolerance(facts);
  const condition = conditionOf(facts, { tolerance, regions, nowMs: runtime.clock.wallMs() });
  const health = judgeHealth(condition, clusterKeyText);
  const archive = condition.backups?.archive === 'none' ? undefined : condition.backups?.archive;
  if (options.json) {
    const json = {
      ...jsonOf(overview),
      clusterVersion,
      ...toleranceJson(tolerance),
      health,
      problems: health.findings.filter(isProblem).map(findingText),
      hotSpots: hotSpotsOf(facts.listed ?? []),
      archive: archive && archiveJson(archive),
    };
    await terminal.write(`${JSON.stringify(json)}\n`);
  } else {
    for (const page of renderStatus(overview, terminal)) await terminal.write(page);
    await terminal.write(renderVersion(clusterVersion));
    if (archive !== undefined) await terminal.write(archiveLine(archive));
    await terminal.write(renderTolerance(tolerance, terminal) + findingLines(health.findings, terminal));
  }
  return check && !health.isWell ? exitCode.notDone : exitCode.ok;
};

/** Shows what the nodes that answer know without a leader. */
async function reportMembers(
  { options, runtime, terminal }: CommandContext,
  { lost, message }: LostMajorityError,
): Promise<void> {
  const members = [...lost.answering, ...lost.silent].map((address) => ({
    address,
    answers: lost.answering.includes(address),
  }));
  if (options.json) {
    const silentScheduler = { address: options.scheduler, lostMajority: lost };
    const health = judgeHealth({ silentScheduler, stores: [], nowMs: runtime.clock.wallMs() });
    const json = { clusterId: lost.clusterId, members, tolerates: 0, problems: [message], health };
    return terminal.write(`${JSON.stringify(json)}\n`);
  }
  const table = new TextTable(terminal, ['member of the scheduler', 'state']);
  for (const { address, answers } of members)
    table.push(address, answers ? { text: 'up', style: 'green' } : { text: 'no answer', style: 'red' });
  await terminal.write(`cluster ${lost.clusterId}\n${table.toString()}`);
}

/** Puts together what scheduler and stores say. The leader is the peer that claims it in the highest term. */
export function overviewOf(
  clusterId: number,
  reports: readonly StoreReport[],
  regions: readonly RegionWithLeader[],
  setLabels?: ToleranceFacts['setLabels'],
): ClusterOverview {
  const statusOf = new Map<string, flotillapb.RegionStatus>();
  for (const report of reports) {
    if (report.type !== 'answered') continue;
    for (const region of report.status.regions) statusOf.set(`${report.store.id}/${region.region?.id ?? 0}`, region);
  }
  const regionOverviews = regions.map(({ region, leader }) => {
    const peerReports = region.peers.map((peer) => statusOf.get(`${peer.storeId}/${region.id}`));
    const reportedLeader = leaderOf(peerReports) ?? leader;
    return {
      region,
      leader: reportedLeader,
      peers: region.peers.map((peer, position) => ({
        peer,
        isLeader: reportedLeader?.id === peer.id,
        report: peerReports[position],
      })),
    };
  });
  const peers = regions.flatMap(({ region }) => region.peers);
  const regionsOn = Map.groupBy(peers, ({ storeId }) => storeId);
  const leadersOn = Map.groupBy(regionOverviews, ({ leader }) => leader?.storeId);
  const stores = reports.map((report) => ({
    report,
    labels: labelsOfStore(report.store, setLabels?.get(report.store.id)),
    regions: regionsOn.get(report.store.id)?.length ?? 0,
    leaders: leadersOn.get(report.store.id)?.length ?? 0,
  }));
  return { clusterId, stores, regions: regionOverviews };
}

function leaderOf(reports: readonly (flotillapb.RegionStatus | undefined)[]): metapb.Peer | undefined {
  let newest: flotillapb.RegionStatus | undefined;
  for (const report of reports) {
    if (report?.leader !== undefined && (newest === undefined || report.term > newest.term)) newest = report;
  }
  return newest?.leader;
}

function diskTroubleJson(trouble: flotillapb.DiskTrouble | undefined): object | undefined {
  return trouble && { ...trouble, part: trouble.part === raft_serverpb.DiskPart.Log ? 'log' : 'data' };
}

function jsonOf(overview: ClusterOverview): object {
  return {
    clusterId: overview.clusterId,
    stores: overview.stores.map(({ report, labels = [], regions, leaders }) => ({
      id: report.store.id,
      address: report.store.address,
      labels: Object.fromEntries(labels.map(({ key, value }) => [key, value])),
      answers: report.type === 'answered',
      ...(report.type === 'silent' ? { reason: report.reason } : {}),
      regions,
      leaders,
      ...(report.type === 'answered' && report.status.metrics !== undefined
        ? { metrics: storeMetricsJson(report.status.metrics) }
        : {}),
      ...(report.type === 'answered' ? { damage: report.status.damage, downLinks: report.status.links?.down } : {}),
      diskTrouble: report.type === 'answered' ? diskTroubleJson(report.status.diskTrouble) : undefined,
      cpuShortage: report.type === 'answered' ? report.status.cpuShortage : undefined,
      overload: report.type === 'answered' ? report.status.overload : undefined,
    })),
    regions: overview.regions.map(({ region, leader, peers }) => ({
      id: region.id,
      startKey: Buffer.from(region.startKey).toString('base64'),
      endKey: Buffer.from(region.endKey).toString('base64'),
      epoch: { confVer: region.regionEpoch?.confVer ?? 0, version: region.regionEpoch?.version ?? 0 },
      leaderStoreId: leader?.storeId ?? null,
      peers: peers.map(({ peer, isLeader, report }) => ({
        id: peer.id,
        storeId: peer.storeId,
        isLeader,
        term: report?.term ?? null,
        commitIndex: report?.commitIndex ?? null,
        appliedIndex: report?.appliedIndex ?? null,
        firstIndex: report?.firstIndex ?? null,
        lastIndex: report?.lastIndex ?? null,
      })),
    })),
  };
}
