import { formatLabels } from '@flotilla/scheduler-client';
import { keyRangeText } from '../key-range-text.ts';
import { counted, grouped } from '../load/progress.ts';
import type { Terminal } from '../terminal.ts';
import { type Cell, TextTable } from '../text-table.ts';
import type { ClusterOverview, PeerStatus, RegionOverview, StoreOverview } from './cluster-overview.ts';
import { renderStoreLoad } from './store-load.ts';

/** Renders the overview as tables, page after page: a cluster may have many thousand regions. */
export function* renderStatus(overview: ClusterOverview, terminal: Terminal): Generator<string> {
  const columns = ['store', 'address', 'state', 'regions', 'leaders'];
  // The nodes of one machine all have the same host, which tells nothing.
  const labelsDiffer = new Set(overview.stores.map(({ labels = [] }) => formatLabels(labels))).size > 1;
  const stores = new TextTable(terminal, labelsDiffer ? [...columns, 'labels'] : columns);
  for (const store of overview.stores) stores.push(...storeRow(store));
  const names = ['region', 'keys', 'peer', 'store', 'role', 'term', 'applied', 'commit', 'log'];
  const regions = new TextTable(terminal, names, { freeText: ['keys'] });
  for (const region of overview.regions) {
    for (const [position, peer] of region.peers.entries()) {
      regions.push(...peerRow(region, peer, position === 0));
    }
  }
  const counts = [counted(overview.stores.length, 'store'), counted(overview.regions.length, 'region')];
  yield `cluster ${overview.clusterId}: ${counts.join(', ')}\n`;
  yield* stores.pages();
  yield* regions.pages();
  yield renderStoreLoad(overview.stores, terminal);
}

function storeRow({ report, labels = [], regions, leaders }: StoreOverview): Cell[] {
  return [
    String(report.store.id),
    report.store.address,
    stateOf(report),
    grouped(regions),
    grouped(leaders),
    formatLabels(labels),
  ];
}

function stateOf(report: StoreOverview['report']): Cell {
  if (report.type !== 'answered') return { text: 'no answer', style: 'red' };
  if (report.status.diskTrouble !== undefined) return { text: 'sick disk', style: 'red' };
  return report.status.cpuShortage === undefined ? { text: 'up', style: 'green' } : { text: 'starved', style: 'red' };
}

function peerRow({ region }: RegionOverview, status: PeerStatus, isFirst: boolean): Cell[] {
  const { peer, report, isLeader } = status;
  const about = isFirst ? [String(region.id), keyRangeText(region)] : ['', ''];
  const otherRole: Cell = report === undefined ? { text: 'unknown', style: 'red' } : 'follower';
  const role: Cell = isLeader ? { text: 'leader', style: 'green' } : otherRole;
  const stats =
    report === undefined
      ? ['-', '-', '-', '-']
      : [
          grouped(report.term),
          grouped(report.appliedIndex),
          grouped(report.commitIndex),
          report.firstIndex > report.lastIndex ? 'empty' : `${grouped(report.firstIndex)}–${grouped(report.lastIndex)}`,
        ];
  return [...about, String(peer.id), String(peer.storeId), role, ...stats];
}
