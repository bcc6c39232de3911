// No store writes the layout before format 5, but every store has to read and convert it. So a leader that is about to crash first rewrites
// its regions in that layout, each by one command. The next leader finds what an upgrade from a release before 0.4 would have left.
import { dataRange, userKey } from '@flotilla/engine';
import { errorpb, flotillapb, raft_cmdpb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { compareKeys, overlap } from '@flotilla/region';
import { createSeededRandom } from '@flotilla/runtime';
import type { TestNode } from '@flotilla/test-harness';
import { toBackupLayout } from '@flotilla/transaction/store';
import type { FaultContext } from './fault-context.ts';

const { CmdType, RaftCmdRequest, RaftRequestHeader, Request } = raft_cmdpb;
const transactional = { startKey: Buffer.from('t'), endKey: Buffer.from('u') };
const error = errorpb.Error.create({ serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'about to crash' }) });
const rewritingMs = 300;

/** In half of the seeds, rewrites regions that a store leads. The store serves no transaction afterwards, so the caller has to crash it. */
export async function leaveFormerLayout(context: FaultContext, node: TestNode): Promise<void> {
  const { cluster, excused, plan, trace } = context;
  const { store } = node;
  if (store === undefined || excused.has(node) || createSeededRandom(plan.seed).fork('former layout').fraction() < 0.5)
    return;
  // A region's record of its conversion may also cover later regions. That has to cost no data, but it leaves garbage, which the profile
  // `everything` looks for. That profile has no `txnClients`.
  const isChosen = ({ region, role }: flotillapb.RegionStatus): boolean =>
    role === flotillapb.RaftRole.Leader &&
    region !== undefined &&
    overlap(region, transactional) &&
    (plan.txnClients > 0 || compareKeys(region.startKey, transactional.startKey) <= 0);
  const regions = store.status().filter(isChosen);
  if (regions.length === 0) return;
  trace.note(`${node.name} rewrites ${regions.length} regions in the former layout`);
  excused.add(node);
  store.leaderView = () => ({ type: 'refused', error });
  // The store may fail or crash at any point.
  const rewritten = Promise.allSettled(regions.map((status) => rewrite(node, store, status)));
  await Promise.race([rewritten, cluster.clock.timers.sleep(rewritingMs * plan.timeScale)]);
  excused.delete(node);
}

async function rewrite({ kvEngine }: TestNode, store: RaftStore, { peer, region, term }: flotillapb.RegionStatus) {
  if (region === undefined) return;
  const { endKey, id: regionId, regionEpoch, startKey } = region;
  const header = RaftRequestHeader.create({ regionId, regionEpoch, peer, term, hasRecords: true });
  const execute = (requests: raft_cmdpb.Request[]) => store.execute(RaftCmdRequest.create({ header, requests }));
  const deletion = (key: Uint8Array) => Request.create({ cmdType: CmdType.Delete, delete: { cf: 'history', key } });
  const start = compareKeys(startKey, transactional.startKey) > 0 ? startKey : transactional.startKey;
  const end = endKey.length > 0 && compareKeys(endKey, transactional.endKey) < 0 ? endKey : transactional.endKey;
  // Once this command is applied, so are all earlier writes.
  if ((await execute([deletion(start)])).response.header?.error !== undefined) return;
  const requests: raft_cmdpb.Request[] = [];
  for (const own of ['write', 'history'] as const) {
    const stored = await kvEngine.scan(dataRange(own, start, end));
    const records = stored.map(({ key, value }) => ({ key: userKey(own, key), value }));
    if (own === 'history') for (const { key } of records) requests.push(deletion(key));
    const { family: cf, pairs } = toBackupLayout({ family: own, pairs: records });
    for (const pair of pairs) requests.push(Request.create({ cmdType: CmdType.Put, put: { cf, ...pair } }));
  }
  if (requests.length > 0) await execute(requests);
}
