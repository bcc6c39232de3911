import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import type { StorageNode } from '@flotilla/storage-node';
import { HopelessError, headerOf, transferLeaderCommand, waitUntil } from '@flotilla/test-harness';
import { metapb } from 'flotilla/protocol';
import type { RaftStore } from 'flotilla/raftstore';

/** The regions of a new cluster: that of coordination, and one on either side of it. */
const regionCount = 3;

/** Waits until every node is ready, runs a member of the scheduler, and has a voting replica of every region that has applied all of its log. */
export async function untilWhole(nodes: readonly StorageNode[]): Promise<void> {
  let failure: Error | undefined;
  for (const node of nodes) void node.failed.then((error) => (failure ??= error));
  await waitUntil('every replica', () => {
    if (failure !== undefined) throw new HopelessError(`a node has stopped: ${failure.message}`);
    for (const node of nodes) checkNode(node, nodes);
    return true;
  });
  if (nodes.length === 1) return;
  const endpoints = nodes.map((node) => node.addresses.grpc);
  const client = await OperatorClient.connect({ endpoints, runtime: createSystemRuntime({ logger: silentLogger }) });
  try {
    await waitUntil('a voting member of the scheduler in every node', async () => {
      const members = await client.listMembers();
      return members.length === nodes.length && members.every(({ isVoter }) => isVoter);
    });
  } finally {
    await client.close();
  }
}

function checkNode(node: StorageNode, nodes: readonly StorageNode[]): void {
  const { store } = node;
  const replicas = store.status();
  const complain = (what: string): never => {
    throw new Error(`store ${store.storeId} ${what}`);
  };
  const { isReady, reasons } = node.readiness();
  if (!isReady) complain(`is not ready: ${reasons.join('; ')}`);
  const { damagedRanges = 0 } = (store as unknown as RaftStore).metrics();
  if (damagedRanges > 0) complain(`has ${damagedRanges} damaged ranges`);
  if (replicas.length !== regionCount) complain(`has ${replicas.length} replicas`);
  for (const { appliedIndex, leader, region } of replicas) {
    const voters = region?.peers.filter(({ role }) => (role ?? metapb.PeerRole.Voter) === metapb.PeerRole.Voter) ?? [];
    const isSpread = nodes.every((each) => voters.some(({ storeId }) => storeId === each.store.storeId));
    if (!isSpread || region?.peers.length !== nodes.length)
      complain(`has a replica of ${JSON.stringify(region?.peers)}`);
    const led = nodes.find((each) => each.store.storeId === leader?.storeId)?.store.status();
    const commitIndex = led?.find((status) => status.region?.id === region?.id)?.commitIndex;
    if (appliedIndex !== commitIndex) complain(`has applied ${appliedIndex} of ${commitIndex} in region ${region?.id}`);
  }
}

/** Waits until one node leads every region. */
export async function leadAll(heir: StorageNode, nodes: readonly StorageNode[]): Promise<void> {
  await waitUntil(`store ${heir.store.storeId} to lead every region`, async () => {
    const { storeId } = heir.store;
    const others = heir.store.status().filter(({ leader }) => leader?.storeId !== storeId);
    for (const { leader, peer, region } of others) {
      const node = nodes.find(({ store }) => store.storeId === leader?.storeId);
      if (region !== undefined && peer !== undefined)
        await node?.store.execute(transferLeaderCommand(headerOf(region, leader), peer));
    }
    return others.length === 0;
  });
}
