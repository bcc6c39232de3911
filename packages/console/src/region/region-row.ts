import { type flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { isLagging } from '@flotilla/scheduler-client';
import type { RegionRow, ReplicaState } from '../api/regions.ts';
import { labelOfRange } from '../cluster/key-label.ts';
import { readableSentence } from '../decision/readable-sentence.ts';

/** An earlier row and the region that it was built from. */
export interface FormerRow {
  readonly info: flotillapb.RegionInfo;
  readonly row: RegionRow;
}

/** A region as the matrix shows it. Its name is taken from its `former` row unless it has been split or merged since. */
export function regionRow(info: flotillapb.RegionInfo, former?: FormerRow): RegionRow {
  const { region, flow, approximateSize, operator } = info;
  const perSecond = (count: number): number => {
    return flow === undefined || flow.intervalMs === 0 ? 0 : Number(((count * 1_000) / flow.intervalMs).toPrecision(2));
  };
  const versionOf = ({ region: of }: flotillapb.RegionInfo): number | undefined => of?.regionEpoch?.version;
  const hasItsKeys = former !== undefined && versionOf(former.info) === versionOf(info);
  return {
    id: region?.id ?? 0,
    keys: hasItsKeys ? former.row.keys : region === undefined ? '' : labelOfRange(region),
    replicas: replicasOf(info),
    bytes: approximateSize,
    writesPerSecond: perSecond(flow?.keysWritten ?? 0),
    readsPerSecond: perSecond(flow?.keysRead ?? 0),
    work: operator?.status === schedulerpb.OperatorStatus.RUNNING ? readableSentence(operator.description) : '',
  };
}

/** Built by `JSON.parse`, because V8 gives an object that is assigned the key 1000 an array of 12 KB, and the parser gives it a small table. */
function replicasOf(info: flotillapb.RegionInfo): RegionRow['replicas'] {
  const fields = (info.region?.peers ?? []).map((peer) => `"${peer.storeId}":"${stateOf(info, peer)}"`);
  return JSON.parse(`{${fields.join()}}`);
}

function stateOf(info: flotillapb.RegionInfo, member: metapb.Peer): ReplicaState {
  const [{ downPeers, leader }, { id, role }] = [info, member];
  if (downPeers.some(({ peer }) => peer?.id === id)) return 'missing';
  if (leader?.id === id) return 'leader';
  if (isLagging(member, info)) return 'lagging';
  return role === metapb.PeerRole.Learner ? 'learner' : 'voter';
}
