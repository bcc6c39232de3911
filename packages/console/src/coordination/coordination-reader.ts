import { type Coordinator, leaseGrantTimeMs } from '@flotilla/coordination';
import type { ConfigHistory, Coordination, LeaseView, ServiceView } from '../api/coordination.ts';
import { labelOfKey } from '../cluster/key-label.ts';
import { readLines } from './line-reader.ts';

const mostServices = 100;
const mostConfigEntries = 500;
const mostLeases = 200;
const mostVersions = 50;
const mostLeaseKeys = 20;
const shownCharacters = 200;

/** Reads locks, elections, semaphores, services, configuration and leases. */
export async function readCoordination(coordinator: Coordinator, nowMs: number): Promise<Coordination> {
  const [lines, names, { values }, leaseIds] = await Promise.all([
    readLines(coordinator.backend, nowMs),
    coordinator.serviceRegistry().names(),
    coordinator.configCenter().list(),
    coordinator.backend.leases(),
  ]);
  return {
    lines,
    services: await readServices(coordinator, names.slice(0, mostServices)),
    config: values.slice(0, mostConfigEntries).map(({ key, value, version, updateTime, author }) => ({
      ...{ key, value: value.slice(0, shownCharacters), version: String(version) },
      ...{ updatedAtMs: updateTime.getTime(), author: author ?? '' },
    })),
    leases: await readLeases(coordinator, leaseIds.slice(0, mostLeases), nowMs),
    serviceCount: names.length,
    configCount: values.length,
    leaseCount: leaseIds.length,
  };
}

/** The versions of a value that are kept, each with what it changed. */
export async function readConfigHistory(
  coordinator: Coordinator,
  key: string,
): Promise<Omit<ConfigHistory, 'isEditable'>> {
  const center = coordinator.configCenter();
  const versions = await center.getHistory(key, mostVersions);
  const changes = await Promise.all(
    versions.map(async ({ version, value }, position) => {
      const before = versions[position - 1];
      if (before !== undefined) return (await center.diff(key, before.version, version)).lines;
      return (value ?? '').split('\n').map((line) => ({ type: 'added', line }) as const);
    }),
  );
  const views = versions.map(({ version, type, createTime, author, comment }, position) => ({
    ...{ version: String(version), type, atMs: createTime.getTime() },
    ...{ author: author ?? '', comment: comment ?? '', changes: changes[position] ?? [] },
  }));
  return { key, versions: views.reverse() };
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
