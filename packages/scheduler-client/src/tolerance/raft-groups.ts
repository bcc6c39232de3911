// The raft groups of a cluster, each with the voters that can be relied on now.
//
// Regions are taken from what the stores say at this moment. The scheduler's list would not do: a report may be ten seconds old, or a
// minute if the region hibernates, and a new leader of the scheduler has had no reports at all.
import { flotillapb, metapb } from '@flotilla/protocol';
import { compareKeys, epochOf, isEpochStale, isInitialized, overlap } from '@flotilla/region';
import { diskTroubleClause } from '../disk-trouble.ts';
import type { StoreLabel } from '../location/store-labels.ts';
import { memberAddress } from '../member-address.ts';

/** A store, and its answer if it has given one. */
export interface AskedStore {
  readonly store: metapb.Store;
  readonly status?: flotillapb.StoreStatusResponse | undefined;
}

/** What the stores and the scheduler's leader have just said. */
export interface ToleranceFacts {
  readonly stores: readonly AskedStore[];
  /** Empty for a scheduler without members, which is a single process. */
  readonly members: readonly flotillapb.MemberInfo[];
  /** The addresses of members that run outside the nodes, and did not answer when they were asked. */
  readonly silentMembers?: readonly string[] | undefined;
  /** The scheduler's setting. Replicas beyond this number are about to be removed. */
  readonly maxReplicas?: number | undefined;
  /** The labels that an administrator has set, by store id. */
  readonly setLabels?: ReadonlyMap<number, readonly StoreLabel[]> | undefined;
  /** The scheduler's own list of the stores, which the findings on health need. */
  readonly listed?: readonly flotillapb.StoreInfo[] | undefined;
}

/** A process that can be lost: a storage node, or a scheduler that runs on its own and so has no store. */
export interface ClusterNode {
  readonly address: string;
  readonly storeId?: number | undefined;
}

/** A voter of a raft group. */
export interface Voter {
  readonly node: ClusterNode;
  /** Why the voter does not count, as the rest of a sentence about its node. */
  readonly doubt: string | undefined;
}

/** A set of voters of which a majority is needed. A region in a joint change has two. */
export interface RaftGroup {
  /** `undefined` for the scheduler. */
  readonly regionId: number | undefined;
  readonly voters: readonly Voter[];
}

/** The groups of a cluster. */
export interface RaftGroups {
  readonly groups: readonly RaftGroup[];
  /** The regions, each as its best informed replica knows it. */
  readonly regions: readonly { readonly region: metapb.Region }[];
  /** Whether the regions cover all keys. They do not if all stores of a region are silent. */
  readonly isComplete: boolean;
}

/** The doubt about a voter whose node is silent. */
export const silence = 'does not answer';
/** The doubt about a voter that is behind. */
export const catchingUp = 'is catching up';

/** A replica that is further behind might not catch up within an election. The stores' answers differ by a moment, too. */
const maxMissingEntries = 1_000;
const maxMissingChanges = 100;
/** A member answers its leader five times a second. */
const maxMemberSilenceMs = 800;
/** A member whose disk hangs still answers, and may lack only a few changes. */
const maxMemberBehindMs = 2_000;

const { DemotingVoter, IncomingVoter, Voter: FullVoter } = metapb.PeerRole;

type ReplicaStatus = flotillapb.RegionStatus & { readonly region: metapb.Region };

interface KnownStore {
  readonly node: ClusterNode;
  /** Why the node counts in no group. */
  readonly absence: string | undefined;
  readonly isFull: boolean;
  readonly damagedRegionIds: ReadonlySet<number>;
  /** By the id of the peer. */
  readonly replicas: ReadonlyMap<number, ReplicaStatus>;
}

/** A node for people. */
export function nameOfNode({ address, storeId }: ClusterNode): string {
  if (storeId !== undefined) return `store ${storeId}`;
  return address === '' ? 'the scheduler' : `the scheduler at ${address}`;
}

/** Finds the groups of all regions and of the scheduler. */
export function raftGroupsOf(facts: ToleranceFacts): RaftGroups {
  const present = facts.stores.filter(({ store }) => store.state !== metapb.StoreState.Tombstone);
  const stores = new Map(present.map((asked) => [asked.store.id, knownStoreOf(asked)]));
  const regions = currentRegions([...stores.values()].flatMap(({ replicas }) => [...replicas.values()]));
  return {
    groups: [...regions.flatMap((latest) => groupsOfRegion(latest, stores)), groupOfScheduler(facts, stores)],
    regions,
    isComplete: coverAllKeys(regions.map(({ region }) => region)),
  };
}

function knownStoreOf({ status, store }: AskedStore): KnownStore {
  const replicas = (status?.regions ?? []).filter(
    (replica): replica is ReplicaStatus => replica.region !== undefined && isInitialized(replica.region),
  );
  const leave = status?.isStopping === true ? 'is stopping' : undefined;
  const sickness = status?.diskTrouble && diskTroubleClause(status.diskTrouble);
  return {
    node: { address: store.address, storeId: store.id },
    absence: status === undefined ? silence : (leave ?? sickness),
    isFull: status?.metrics?.gauges.some(({ name, value }) => name === 'disk_full' && value > 0) === true,
    damagedRegionIds: new Set(status?.damage?.damagedRegionIds),
    replicas: new Map(replicas.map((replica) => [replica.peer?.id ?? 0, replica])),
  };
}

/** The best informed replica of each region, in key order. A replica of a region that was merged away may linger, and is left out. */
function currentRegions(replicas: readonly ReplicaStatus[]): ReplicaStatus[] {
  const best = new Map<number, ReplicaStatus>();
  for (const replica of replicas) {
    const other = best.get(replica.region.id);
    if (other === undefined || compareKnowledge(replica, other) > 0) best.set(replica.region.id, replica);
  }
  const current: ReplicaStatus[] = [];
  for (const next of [...best.values()].sort((a, b) => compareKeys(a.region.startKey, b.region.startKey))) {
    const last = current.at(-1);
    if (last === undefined || !overlap(last.region, next.region)) current.push(next);
    else if (epochOf(next.region).version > epochOf(last.region).version) current[current.length - 1] = next;
  }
  return current;
}

function compareKnowledge(one: ReplicaStatus, other: ReplicaStatus): number {
  const [own, others] = [epochOf(one.region), epochOf(other.region)];
  const leadership = ({ role, term }: ReplicaStatus): number => (role === flotillapb.RaftRole.Leader ? term : 0);
  return own.version - others.version || own.confVer - others.confVer || leadership(one) - leadership(other);
}

function coverAllKeys(regions: readonly metapb.Region[]): boolean {
  const startOf = (position: number): Uint8Array => regions[position]?.startKey ?? new Uint8Array(0);
  return (
    regions[0]?.startKey.length === 0 && regions.every(({ endKey }, at) => compareKeys(endKey, startOf(at + 1)) === 0)
  );
}

function groupsOfRegion(latest: ReplicaStatus, stores: ReadonlyMap<number, KnownStore>): RaftGroup[] {
  const { id: regionId, peers } = latest.region;
  const voterOf = ({ id, storeId }: metapb.Peer): Voter => {
    const store = stores.get(storeId);
    if (store === undefined) return { node: { address: '', storeId }, doubt: silence };
    return { node: store.node, doubt: store.absence ?? doubtReplica(store, store.replicas.get(id), latest) };
  };
  const sides: metapb.PeerRole[] = [IncomingVoter, DemotingVoter];
  const isJoint = peers.some(({ role }) => sides.includes(role));
  return (isJoint ? sides : [FullVoter]).map((side) => ({
    regionId,
    voters: peers.filter(({ role }) => role === FullVoter || role === side).map(voterOf),
  }));
}

function doubtReplica(store: KnownStore, own: ReplicaStatus | undefined, leader: ReplicaStatus): string | undefined {
  if (own === undefined) return 'does not have the data yet';
  if (own.isInconsistent || store.damagedRegionIds.has(own.region.id)) return 'has damaged data';
  if (store.isFull) return 'has a full disk';
  const isLed = leader.role === flotillapb.RaftRole.Leader && own.term === leader.term;
  if (!isLed || own.leader?.id !== leader.peer?.id) return 'follows no leader';
  const awaitsSnapshot = own.lastIndex + 1 < leader.firstIndex || own.appliedIndex + 1 < own.firstIndex;
  // A replica that has not applied its own promotion does not stand for election.
  const lacksChange = isEpochStale(epochOf(own.region), epochOf(leader.region));
  const isBehind = awaitsSnapshot || lacksChange || leader.appliedIndex - own.appliedIndex > maxMissingEntries;
  return isBehind ? catchingUp : undefined;
}

function groupOfScheduler(
  { members, silentMembers = [] }: ToleranceFacts,
  stores: ReadonlyMap<number, KnownStore>,
): RaftGroup {
  if (members.length === 0) return { regionId: undefined, voters: [{ node: { address: '' }, doubt: undefined }] };
  const storesByAddress = new Map([...stores.values()].map((store) => [store.node.address, store]));
  const voterOf = (info: flotillapb.MemberInfo): Voter => {
    const address = (info.member && memberAddress(info.member)) ?? 'an unknown address';
    // A member and the store of its node share an address.
    const store = storesByAddress.get(address);
    const absence = silentMembers.includes(address) ? silence : store?.absence;
    return { node: store?.node ?? { address }, doubt: absence ?? doubtMember(info) };
  };
  return { regionId: undefined, voters: members.filter(({ isVoter }) => isVoter).map(voterOf) };
}

function doubtMember(info: flotillapb.MemberInfo): string | undefined {
  const { behindMs = 0, isAlive, mayLackChange, missingChanges, silentMs } = info;
  if (!isAlive || silentMs > maxMemberSilenceMs) return 'follows no leader';
  if (behindMs > maxMemberBehindMs) return 'does not store changes in time';
  return mayLackChange === true || missingChanges > maxMissingChanges ? catchingUp : undefined;
}
