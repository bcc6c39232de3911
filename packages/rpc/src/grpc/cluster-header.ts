import { RequestError } from '../request-error.ts';
import { clusterIdHeader } from './cluster-name.ts';

/**
 * Refuses a caller that means another cluster, as happens when an address is used again; naming none is accepted.
 *
 * @throws {RequestError} with code `failedPrecondition`.
 */
export function checkNamedCluster(named: string | undefined, clusterId: number | undefined): void {
  if (named !== undefined && clusterId !== undefined && named !== String(clusterId)) {
    throw new RequestError('failedPrecondition', `cluster: the caller means cluster ${named}, this is ${clusterId}`);
  }
}

/**
 * Refuses a caller that does not name this cluster. Between stores nothing is taken on trust: one that was set up for another
 * cluster, or by hand, would speak of regions that only happen to have the same ids.
 *
 * @throws {RequestError} with code `failedPrecondition`.
 */
export function requireCluster(named: string | undefined, clusterId: number): void {
  checkNamedCluster(named, clusterId);
  if (named !== undefined) return;
  throw new RequestError(
    'failedPrecondition',
    `cluster: a store has to name its cluster in the header ${clusterIdHeader}`,
  );
}
