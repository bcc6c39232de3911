import { type Coordinator, leaseGrantTimeMs } from '@flotilla/coordination';
import type { Coordination, LeaseView, ServiceView } from '../api/coordination.ts';
import { labelOfKey } from '../cluster/key-label.ts';
import { readFirstConfig } from './config-reader.ts';
import { readLines } from './line-reader.ts';

const mostServices = 100;
const mostConfigEntries = 500;
const mostLeases = 200;
const mostLeaseKeys = 20;

/** Reads locks, elections, semaphores, services, configuration and leases. */
export async function readCoordination(coordinator: Coordinator, nowMs: number): Promise<Coordination> {
  const [lines, names, config, leaseIds] = await Promise.all([
    readLines(coordinator.backend, nowMs),
    coordinator.serviceRegistry().names(),
    readFirstConfig(coordinator.backend, mostConfigEntries),
    coordinator.backend.leases(),
  ]);
  return {
    ...lines,
    services: await readServices(coordinator, names.slice(0, mostServices)),
    ...config,
    leases: await readLeases(coordinator, leaseIds.slice(0, mostLeases), nowMs),
    serviceCount: names.length,
    leaseCount: leaseIds.length,
  };
}

async function readServices(coordinator: Coordinator, names: readonly string[]): Promise<ServiceView[]> {
  const registry = coordinator.serviceRegistry();
  return Promise.all(
    names.map(async (name) => {
      const { instances } = await registry.discover(name, { includeUnhealthy: true });
      return {
        name,
        instances: instances.map(({ instanceId, address, health, isDraining, metadata, registerTime }) => {
          return { id: instanceId, address, health, isDraining, metadata, registeredAtMs: registerTime.getTime() };
        }),
      };
    }),
  );
}

async function readLeases(coordinator: Coordinator, ids: readonly bigint[], nowMs: number): Promise<LeaseView[]> {
  const leases = await Promise.all(
    ids.map(async (leaseId) => {
      // It may have ended since it was listed.
      const lease = await coordinator.backend.leaseStatus(leaseId, { keys: true }).catch(() => undefined);
      if (lease === undefined) return [];
      const keys = lease.keys.slice(0, mostLeaseKeys).map(labelOfKey);
      const sinceMs = leaseGrantTimeMs(leaseId, nowMs) ?? null;
      const { grantedTtlMs: ttlMs, remainingMs } = lease;
      return [{ id: leaseId.toString(16), ttlMs, remainingMs: Math.round(remainingMs), sinceMs, keys }];
    }),
  );
  return leases.flat();
}
