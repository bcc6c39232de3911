import { metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { memberAddresses } from '../member-address.ts';
import { clusterIdsAt } from '../remote/lost-majority.ts';
import type { OperatorClient } from '../remote/operator-client.ts';
import type { AskedStore, ToleranceFacts } from './raft-groups.ts';

/** The ways to a cluster's scheduler and stores. */
export interface ToleranceSources<Store extends AskedStore> {
  readonly clusterId: number;
  /** Without `listStores`, only the labels that the nodes were started with say where they are. */
  readonly operators: Pick<OperatorClient, 'listMembers' | 'listSettings'> &
    Partial<Pick<OperatorClient, 'listStores'>>;
  /** Asks every store for its status. */
  readonly askStores: () => Promise<readonly Store[]>;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Asks for all that `judgeTolerance` needs, which takes the permission `monitor`.
 *
 * @throws {SchedulerError} when the scheduler does not answer; what `askStores` throws.
 */
export async function gatherToleranceFacts<Store extends AskedStore>(
  sources: ToleranceSources<Store>,
): Promise<ToleranceFacts & { readonly stores: readonly Store[] }> {
  const { askStores, clusterId, operators, runtime, signal } = sources;
  // The scheduler comes first: its answer may wait for an election, and those of the stores would be old by then.
  const [members, settings, listed = []] = await Promise.all([
    operators.listMembers(signal),
    operators.listSettings(signal),
    operators.listStores?.(signal),
  ]);
  const stores = (await askStores()).filter(({ store }) => store.state !== metapb.StoreState.Tombstone);
  const followers = members.flatMap(({ isLeader, isVoter, member }) => (isVoter && !isLeader && member) || []);
  // The leader takes a moment to miss a member. A member in a node is missed at once, with its store.
  const apart = memberAddresses(followers).filter((address) => stores.every(({ store }) => store.address !== address));
  const clusterIds = await clusterIdsAt(apart, runtime, signal);
  return {
    stores,
    members,
    listed,
    silentMembers: apart.filter((_, position) => clusterIds[position] !== clusterId),
    maxReplicas: Number(settings.find(({ name }) => name === 'maxReplicas')?.value ?? 0),
    setLabels: new Map(listed.map(({ labels, store }) => [store?.id ?? 0, labels])),
  };
}
