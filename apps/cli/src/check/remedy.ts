import { gapsBetween } from '@flotilla/raftstore';
import type { Examination } from './examine.ts';

/**
 * What can be done about the damage of a directory.
 *
 * - `none`: the directory is whole.
 * - `start`: a start repairs the damage from what the directory itself holds.
 * - `cluster`: other processes have the same data, and the directory gets them back after a start.
 * - `acceptLoss`: `--accept-loss` makes the directory usable again.
 * - `export`: the directory cannot be repaired in place.
 */
export type Remedy = 'none' | 'start' | 'cluster' | 'acceptLoss' | 'export';

/** A remedy, and the reason for one that is not `--accept-loss`, as a clause. */
export interface Prognosis {
  readonly remedy: Remedy;
  readonly reason: string;
}

/** Chooses the remedy for what an examination has found. */
export function prognosisOf(examination: Examination): Prognosis {
  const { directory, findings, hasData, replicas } = examination;
  if (findings.length === 0) return { remedy: 'none', reason: 'the directory is whole' };
  if (directory.marker !== undefined && findings.every(({ part }) => part === 'marker')) {
    return { remedy: 'start', reason: 'the marker is kept twice, and one of the two is whole' };
  }
  if (directory.kind === 'scheduler') {
    return { remedy: 'cluster', reason: 'a scheduler that has lost data could give out ids and timestamps twice' };
  }
  if (replicas.some(({ region }) => region.peers.length > 1)) {
    return { remedy: 'cluster', reason: "the store's regions have replicas on other stores" };
  }
  const isAlone = isWholeCluster(examination);
  if (!isAlone && (examination.scheduler?.storeCount ?? 0) > 1 && replicas.length === 0) {
    return { remedy: 'cluster', reason: "the store's cluster has other stores" };
  }
  if (!hasData) return { remedy: 'export', reason: 'the kv database cannot be opened' };
  if (directory.kind === undefined) return { remedy: 'export', reason: 'the directory has no marker' };
  if (needsNewCluster(examination) && !isAlone) {
    const reason =
      'records of the store or the scheduler are lost, and the cluster may have other processes that rely on them';
    return { remedy: 'export', reason };
  }
  return { remedy: 'acceptLoss', reason: '' };
}

/** Whether the records of the store or its scheduler cannot be relied on, so that the data have to begin a new cluster. */
export function needsNewCluster(examination: Examination): boolean {
  return examination.areRecordsDoubtful || examination.has('scheduler');
}

/** Whether the directory is known to hold the only store and the only scheduler of its cluster. */
function isWholeCluster({ directory, replicas, scheduler }: Examination): boolean {
  if (directory.kind === 'embedded') return true;
  if (scheduler !== undefined) return scheduler.storeCount === 1 && scheduler.memberCount <= 1;
  return directory.names.includes('scheduler') && gapsBetween(replicas.map(({ region }) => region)).length === 0;
}
