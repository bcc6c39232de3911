import { createProgramLogger } from 'flotilla/program';
import { flotillapb, metapb, raft_cmdpb } from 'flotilla/protocol';
import { createSystemRuntime } from 'flotilla/runtime';
import { OperatorClient } from 'flotilla/scheduler-client';
import { routeGrpcLogs } from 'flotilla/server';
import { defaultStorageNodeConfig, startStorageNode } from 'flotilla/storage-node';
import { clusterKeyOf } from 'flotilla/transaction';
import { FlotillaStore } from '../flotilla-store.ts';
import { fill, keyOf, runLoad } from '../load.ts';
import type { NodeState } from '../message.ts';
import { serveRequests } from '../serve-requests.ts';

// `storage-node.js DATA_DIRECTORY ADDRESS FIRST_ADDRESS splits|fixed [CERTIFICATES]`: a storage node with default settings, and a client inside it.
// With `fixed`, regions never split by size.

const [dataDir = '', listen = '', first = '', regions, certs] = process.argv.slice(2);
const options = { logLevel: 'warn', logFormat: 'json' } as const;
const logger = createProgramLogger(options, { isTerminal: false, showsColour: false });
routeGrpcLogs(logger);
const runtime = createSystemRuntime({ logger });
const config = {
  ...defaultStorageNodeConfig,
  ...options,
  dataDir,
  join: listen === first ? undefined : first,
  ...(listen === first && { schedulerListen: '127.0.0.1:0' }),
  ...(regions === 'fixed' && { regionMaxBytes: 1e12, regionSplitBytes: 1e12 }),
  certs,
  listen,
  http: '127.0.0.1:0',
};
const node = await startStorageNode(config, runtime, { version: 'bench' });
const client = node.createClient();
const store = new FlotillaStore([client], [node.createTransactionClient()]);

serveRequests(async (request, reply) => {
  switch (request.type) {
    case 'fill':
      await fill(store, request.plan);
      reply({ type: 'filled' });
      return;
    case 'load': {
      const result = await runLoad(store, request.plan, runtime, () => reply({ type: 'measuring' }));
      reply({ type: 'loaded', result });
      return;
    }
    case 'state':
      reply({ type: 'state', state: stateOf(node.store.status()) });
      return;
    case 'handOver':
      await handOver(request.toStoreId);
      reply({ type: 'handedOver' });
      return;
    case 'split':
      await splitAt(clusterKeyOf(keyOf(request.position)));
      reply({ type: 'split' });
      return;
    case 'splitAt':
      await splitAt(clusterKeyOf(Buffer.from(request.hexKey, 'hex')));
      reply({ type: 'split' });
      return;
    case 'probe':
      throw new Error('failover cannot be measured from inside the node that is killed');
    case 'beginPhase':
    case 'progress':
    case 'burst':
      throw new Error(`${request.type}: that suite drives a cluster from a process of its own`);
    case 'stop':
      await store.close();
      await node.close();
      process.exit(0);
  }
});
process.send?.({ type: 'ready', address: node.addresses.grpc });

function stateOf(regions: readonly flotillapb.RegionStatus[]): NodeState {
  return {
    storeId: node.storeId,
    regions: regions.length,
    leaders: regions.filter(isLeader).length,
    fewestPeers: Math.min(...regions.map(({ region }) => region?.peers.filter(isVoter).length ?? 0)),
  };
}

/** A replica that was just added is a learner, which counts for no quorum. */
function isVoter({ role }: metapb.Peer): boolean {
  return role === metapb.PeerRole.Voter;
}

async function handOver(toStoreId: number): Promise<void> {
  for (const { region, peer } of node.store.status().filter(isLeader)) {
    const target = region?.peers.find(({ storeId }) => storeId === toStoreId);
    if (region === undefined || target === undefined) continue;
    const header = raft_cmdpb.RaftRequestHeader.create({ regionId: region.id, peer, regionEpoch: region.regionEpoch });
    const adminRequest = raft_cmdpb.AdminRequest.create({
      cmdType: raft_cmdpb.AdminCmdType.TransferLeader,
      transferLeader: { peer: target },
    });
    await node.store.execute(raft_cmdpb.RaftCmdRequest.create({ header, adminRequest }));
  }
}

async function splitAt(key: Uint8Array): Promise<void> {
  const operators = await OperatorClient.connect({ endpoints: [first], runtime });
  const look = () => operators.getRegionAt(key).catch(() => undefined);
  // The scheduler refuses the order while the region has no known leader, or another operator.
  for (
    let info = await look();
    info?.region === undefined || Buffer.compare(info.region.startKey, key) !== 0;
    info = await look()
  ) {
    const order = { type: flotillapb.OrderType.SplitRegion, keys: [key] };
    await operators
      .order(info?.region?.id ?? 0, order)
      .catch((error: unknown) => logger.warn('not split yet', { error }));
    await runtime.timers.sleep(500);
  }
  await operators.close();
}

function isLeader({ role }: flotillapb.RegionStatus): boolean {
  return role === flotillapb.RaftRole.Leader;
}
