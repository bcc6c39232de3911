import { metapb } from '@flotilla/protocol';
import type { ClusterView } from '../view/cluster-view.ts';

/** Whether four of five regions, or more, have reported; in whole numbers, as 80 % are 80 %. */
function isEnough(reported: number, known: number): boolean {
  return 5 * reported >= 4 * known;
}

/** After this time scheduling begins even if too few regions have reported. */
export const longestWaitMs = 300_000;

/**
 * Whether enough regions have reported since the start for scheduling to begin. A scheduler that saw half of a cluster would take
 * the other half for lost.
 */
export function knowsEnough({ regions, stores }: Pick<ClusterView, 'regions' | 'stores'>): boolean {
  if (!isEnough(regions.reportedCount, regions.size)) return false;
  for (const { id, state } of stores.values()) {
    if (state !== metapb.StoreState.Up) continue;
    const { reportedCount, regionCount } = regions.holdingsOf(id);
    if (!isEnough(reportedCount, regionCount)) return false;
  }
  return true;
}
