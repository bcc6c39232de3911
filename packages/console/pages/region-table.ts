import { withLostReplicas } from '../src/api/lost-replicas.ts';
import type { RegionRow, Regions } from '../src/api/regions.ts';

/** All regions as a page has them. */
export interface RegionTable {
  readonly stores: readonly number[];
  readonly silentStores: readonly number[];
  /** In key order. */
  readonly rows: readonly RegionRow[];
}

/** Merges changed regions into the page's table. */
export function mergeRegions(change: Regions, before: RegionTable | undefined): RegionTable {
  const byId = new Map((before?.rows ?? []).map((row) => [row.id, row]));
  for (const row of change.rows) byId.set(row.id, row);
  const order = change.order ?? before?.rows.map(({ id }) => id) ?? [];
  return {
    stores: change.stores ?? before?.stores ?? [],
    silentStores: change.silentStores ?? before?.silentStores ?? [],
    rows: order.flatMap((id) => byId.get(id) ?? []),
  };
}

/** The rows with each replica on a silent store marked as missing. */
export function rowsWithLosses({ rows, silentStores }: RegionTable): readonly RegionRow[] {
  return rows.map((row) => withLostReplicas(row, silentStores));
}

/** Whether a region has an operator, no leader, or a replica that is not a healthy voter. */
export function isUnusual({ replicas, work }: RegionRow): boolean {
  const states = Object.values(replicas);
  return work !== '' || !states.includes('leader') || states.some((state) => state !== 'leader' && state !== 'voter');
}
