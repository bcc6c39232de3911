import { metapb } from '@flotilla/protocol';
import { describeDiskTrouble, describeDownLinks } from '@flotilla/scheduler-client';
import { grouped } from '../load/progress.ts';
import type { ClusterOverview, RegionOverview } from './cluster-overview.ts';

/** What is wrong with the replicas, the disks and the links of a cluster, each as a sentence with the next step. */
export function problemsOf(overview: ClusterOverview, maxReplicas: number): string[] {
  const links = overview.stores.map(({ report }) => ({
    ...report.store,
    downLinks: report.type === 'answered' ? (report.status.links?.down ?? []) : undefined,
  }));
  const disks = overview.stores.flatMap(({ report }) => {
    const trouble = report.type === 'answered' ? report.status.diskTrouble : undefined;
    return trouble === undefined ? [] : describeDiskTrouble(report.store, trouble);
  });
  const others = [...disks, ...describeDownLinks(links)].map(({ todo, what }) => `${what}. ${todo}`);
  return [...replicaProblemsOf(overview, maxReplicas), ...others];
}

function replicaProblemsOf({ regions, stores }: ClusterOverview, maxReplicas: number): string[] {
  const votersOf = ({ peers }: RegionOverview) => peers.filter(({ peer }) => peer.role !== metapb.PeerRole.Learner);
  const silent = stores.filter(({ report }) => report.type === 'silent').map(({ report }) => report.store.id);
  const answering = (region: RegionOverview): number =>
    votersOf(region).filter(({ peer }) => !silent.includes(peer.storeId)).length;
  const stuck = regions.filter((region) => 2 * answering(region) <= votersOf(region).length);
  const short = regions.filter(
    (region) => 2 * answering(region) > votersOf(region).length && answering(region) < maxReplicas,
  );
  const have = ({ length }: readonly unknown[]): string =>
    length === 1 ? '1 region has' : `${grouped(length)} regions have`;
  const problems: string[] = [];
  if (stuck.length > 0) {
    problems.push(
      `${have(stuck)} no majority, and cannot be read or written. Start the stores that do not answer. If their data are gone for good, ` +
        'see flotilla recover --help.',
    );
  }
  const [example] = short;
  if (example === undefined) return problems;
  const usable = stores.filter(
    ({ report }) => report.type === 'answered' && report.store.state === metapb.StoreState.Up,
  ).length;
  const least = short.reduce((lowest, region) => Math.min(lowest, answering(region)), maxReplicas);
  const existing = stores.filter(({ report }) => report.store.state === metapb.StoreState.Up).length;
  const remedy =
    existing >= maxReplicas
      ? 'start the stores that do not answer, or add nodes in their place'
      : 'start or add nodes, or lower maxReplicas with flotilla scheduler set';
  const step =
    usable >= maxReplicas
      ? `flotilla region explain ${example.region.id} tells what the scheduler waits for.`
      : `${usable === 1 ? 'Only 1 store is' : `Only ${usable} stores are`} in service: ${remedy}.`;
  return [...problems, `${have(short)} too few replicas: ${least} of ${maxReplicas}. ${step}`];
}
