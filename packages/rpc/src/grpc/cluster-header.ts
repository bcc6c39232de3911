import { Metadata } from '@grpc/grpc-js';
import { RequestError } from '../request-error.ts';
import type { CallHeaders } from './call-headers.ts';
import { clusterIdHeader } from './cluster-name.ts';

/** Request headers that name the caller's cluster. */
export function clusterHeaders(clusterId: number): Metadata {
  const headers = new Metadata();
  headers.set(clusterIdHeader, String(clusterId));
  return headers;
}

/** The cluster that request headers name, if any. */
export function namedClusterOf(headers: CallHeaders): string | undefined {
  return headers.get(clusterIdHeader)[0]?.toString();
}

/**
 * Refuses a caller that means another cluster, as happens when an address is used again; naming none is accepted.
 *
 * @throws {RequestError} with code `failedPrecondition`.
 */
export function checkCluster(headers: Metadata | CallHeaders, clusterId: number): void {
  checkNamedCluster(namedClusterOf(headers), clusterId);
}

/** The same as `checkCluster`, for a name that any transport has brought. */
export function checkNamedCluster(named: string | undefined, clusterId: number): void {
  if (named !== undefined && named !== String(clusterId)) {
    throw new RequestError('failedPrecondition', `cluster: the caller means cluster ${named}, this is ${clusterId}`);
  }
}

/**
 * Refuses a caller that does not name this cluster. Between stores nothing is taken on trust: one that was set up for another
 * cluster, or by hand, would speak of regions that only happen to have the same ids.
 *
 * @throws {RequestError} with code `failedPrecondition`.
 */
export function requireCluster(headers: Metadata | CallHeaders, clusterId: number): void {
  checkCluster(headers, clusterId);
  if (headers.get(clusterIdHeader).length > 0) return;
  throw new RequestError(
    'failedPrecondition',
    `cluster: a store has to name its cluster in the header ${clusterIdHeader}`,
  );
}
