import { type flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { isLagging } from '@flotilla/scheduler-client';
import { keyRangeText, withUserKeys } from '../key-range-text.ts';
import { counted, grouped } from '../load/progress.ts';
import { sizeText } from '../size-text.ts';
import type { Terminal } from '../terminal.ts';
import { type Cell, TextTable } from '../text-table.ts';

/** Renders regions as a table, page by page. */
export function* renderRegions(regions: readonly flotillapb.RegionInfo[], terminal: Terminal): Generator<string> {
  const names = ['region', 'keys', 'epoch', 'leader', 'replicas on', 'size', 'keys ~', 'operator'];
  const table = new TextTable(terminal, names, { freeText: ['keys'] });
  for (const info of regions) table.push(...regionRow(info));
  yield `${counted(regions.length, 'region')}\n`;
  yield* table.pages();
}

/** One region in full. */
export function renderRegion(info: flotillapb.RegionInfo, terminal: Terminal): string {
  const { region, leader, operator } = info;
  const lines = [
    `region ${region?.id ?? 0}: ${region === undefined ? '' : keyRangeText(region)}`,
    `epoch: version ${region?.regionEpoch?.version ?? 0}, conf_ver ${region?.regionEpoch?.confVer ?? 0}`,
    `size: ${sizeText(info.approximateSize)}, keys: ${countText(info.approximateKeys)}`,
  ];
  if (info.flow !== undefined) lines.push(`flow: ${flowText(info.flow)}`);
  const table = new TextTable(terminal, ['peer', 'store', 'role', 'state']);
  for (const peer of region?.peers ?? []) {
    const role: Cell = peer.id === leader?.id ? { text: 'leader', style: 'green' } : roleText(peer.role);
    table.push(String(peer.id), String(peer.storeId), role, peerState(info, peer));
  }
  lines.push(table.toString().trimEnd());
  if (leader === undefined) lines.push('no leader has reported since the scheduler started');
  if (operator !== undefined) lines.push(`operator ${operatorLine(operator)}`);
  return `${lines.join('\n')}\n`;
}

/** An operator in one line: its number, how it stands, and its steps. */
export function operatorLine(operator: flotillapb.OperatorInfo): string {
  const why = operator.reason === '' ? '' : ` (${operator.reason})`;
  const steps = operator.steps.map((step) => `${step.isFinished ? '✓ ' : ''}${step.description}`).join(' → ');
  return `${operator.id}: ${operatorState(operator)}${why}: ${withUserKeys(steps)}`;
}

/** How an operator stands, in words. */
export function operatorState({ status }: flotillapb.OperatorInfo): string {
  const { SUCCESS, TIMEOUT, CANCEL, REPLACE, RUNNING } = schedulerpb.OperatorStatus;
  switch (status) {
    case SUCCESS:
      return 'done';
    case TIMEOUT:
      return 'timed out';
    case CANCEL:
      return 'cancelled';
    case REPLACE:
      return 'replaced';
    case RUNNING:
      return 'running';
  }
}

/** A region as scripts get it. */
export function regionJson(info: flotillapb.RegionInfo): unknown {
  const { region, leader, flow, operator } = info;
  const base64 = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString('base64');
  return {
    id: region?.id ?? 0,
    startKey: base64(region?.startKey),
    endKey: base64(region?.endKey),
    epoch: { confVer: region?.regionEpoch?.confVer ?? 0, version: region?.regionEpoch?.version ?? 0 },
    leader: leader === undefined ? null : { id: leader.id, storeId: leader.storeId },
    peers: (region?.peers ?? []).map((peer) => ({
      id: peer.id,
      storeId: peer.storeId,
      role: roleText(peer.role),
      isPending: info.pendingPeers.some(({ id }) => id === peer.id),
      downSeconds: downSeconds(info, peer) ?? null,
    })),
    approximateSize: info.approximateSize,
    approximateKeys: info.approximateKeys,
    term: info.term,
    flow: flow ?? null,
    operator: operator === undefined ? null : operatorJson(operator),
  };
}

/** An operator as scripts get it. */
export function operatorJson(operator: flotillapb.OperatorInfo): unknown {
  const { id, regionId, kind, description, steps, reason, ageMs, source, purpose } = operator;
  return { id, regionId, kind, state: operatorState(operator), description, steps, reason, ageMs, source, purpose };
}

function regionRow(info: flotillapb.RegionInfo): Cell[] {
  const { region, leader, operator } = info;
  const epoch = region?.regionEpoch;
  const isRunning = operator?.status === schedulerpb.OperatorStatus.RUNNING;
  return [
    String(region?.id ?? 0),
    region === undefined ? '' : keyRangeText(region),
    `${epoch?.version ?? 0}/${epoch?.confVer ?? 0}`,
    leader === undefined ? { text: '?', style: 'red' } : String(leader.storeId),
    (region?.peers ?? []).map((peer) => replicaText(info, peer)).join(' '),
    sizeText(info.approximateSize),
    countText(info.approximateKeys),
    isRunning ? `${operator.id}: ${withUserKeys(operator.description)}` : '',
  ];
}

/** A store's number with a mark for whatever is unusual about the replica there. */
function replicaText(info: flotillapb.RegionInfo, peer: metapb.Peer): string {
  const role = peer.role === metapb.PeerRole.Voter ? '' : `(${roleText(peer.role)})`;
  const state = downSeconds(info, peer) !== undefined ? '!' : isLagging(peer, info) ? '…' : '';
  return `${peer.storeId}${role}${state}`;
}

function peerState(info: flotillapb.RegionInfo, peer: metapb.Peer): string {
  const down = downSeconds(info, peer);
  if (down !== undefined) return `not heard of for ${grouped(down)} s`;
  if (isLagging(peer, info)) return 'catching up';
  return info.unheardPeerIds.includes(peer.id) ? 'not heard from yet' : 'up to date';
}

function downSeconds({ downPeers }: flotillapb.RegionInfo, { id }: metapb.Peer): number | undefined {
  return downPeers.find(({ peer }) => peer?.id === id)?.downSeconds;
}

function roleText(role: metapb.PeerRole): string {
  const { Voter, Learner, IncomingVoter, DemotingVoter } = metapb.PeerRole;
  switch (role) {
    case Voter:
      return 'voter';
    case Learner:
      return 'learner';
    case IncomingVoter:
      return 'incoming voter';
    case DemotingVoter:
      return 'demoting voter';
  }
}

function flowText(flow: schedulerpb.RegionFlow): string {
  const perSecond = (amount: number): number => (flow.intervalMs === 0 ? 0 : (amount * 1000) / flow.intervalMs);
  const rate = (bytes: number, keys: number): string =>
    `${sizeText(perSecond(bytes))}/s, ${grouped(Math.round(perSecond(keys)))} keys/s`;
  return `written ${rate(flow.bytesWritten, flow.keysWritten)}; read ${rate(flow.bytesRead, flow.keysRead)}`;
}

/** A region's keys are counted now and then, with their old versions, and those of a large one are only extrapolated. */
function countText(count: number): string {
  return count === 0 ? '-' : `~${grouped(count)}`;
}
