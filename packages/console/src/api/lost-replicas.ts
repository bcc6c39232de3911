import type { RegionRow } from './regions.ts';

/** A row with each replica on a silent store marked as missing. A leader itself reports that only after many minutes. */
export function withLostReplicas(row: RegionRow, silentStores: readonly number[]): RegionRow {
  const lost = silentStores.filter((store) => store in row.replicas).map((store) => [store, 'missing']);
  return lost.length === 0 ? row : { ...row, replicas: { ...row.replicas, ...Object.fromEntries(lost) } };
}
