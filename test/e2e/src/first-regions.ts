import { type ProcessEnd, waitUntil } from '@flotilla/test-harness';
import type { ListedRegion } from './region-cluster.ts';

/** A new cluster splits its region where the keys of coordination begin and where they end. */
const firstRegions = 3;
const replicas = 3;

/**
 * Waits until the scheduler of a new cluster knows the regions of the first splits, with all their voters. A node is ready before those
 * splits, and the scheduler hears of each change a moment after the stores.
 */
export async function awaitFirstRegions(
  flotilla: (...args: readonly string[]) => Promise<ProcessEnd>,
  nodes: number,
): Promise<void> {
  await waitUntil('the regions of a new cluster', async () => {
    const { output } = await flotilla('region', 'list', '--json');
    const { regions } = JSON.parse(output.toString()) as { readonly regions: readonly ListedRegion[] };
    const voters = regions.flatMap(({ peers }) => peers).filter(({ role }) => role === 'voter');
    return voters.length === firstRegions * Math.min(nodes, replicas);
  });
}
