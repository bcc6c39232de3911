import { closeOptionCheck } from '@flotilla/runtime';
import { optionCheck } from '../coordination-error.ts';
import type {
  ChooseOptions,
  ConnectionOptions,
  DiscoverOptions,
  OutlierRules,
  RegistryCallOptions,
  ServiceWatchOptions,
} from './registry-options.ts';
import type { ServiceQuery, ServiceRegistration } from './service-info.ts';
import type { MonitorOptions, RegisterOptions } from './service-registry.ts';

const call = { signal: true } as const;
const selection = { metadata: true, where: true, includeUnhealthy: true } as const;
const query = { ...call, ...selection } as const;

/** The checks of the options of a registry's calls. */
export const checkOptionsOf = {
  close: closeOptionCheck('services.close'),
  register: optionCheck<RegisterOptions>('services.register', { ...call, onConflict: true, check: true, ttlMs: true }),
  registration: optionCheck<ServiceRegistration>('services.register', {
    name: true,
    instanceId: true,
    address: true,
    metadata: true,
    health: true,
  }),
  deregister: optionCheck<RegistryCallOptions>('services.deregister', call),
  updateHealth: optionCheck<RegistryCallOptions>('services.updateHealth', call),
  setDraining: optionCheck<RegistryCallOptions>('services.setDraining', call),
  get: optionCheck<RegistryCallOptions>('services.get', call),
  lastHeartbeatOf: optionCheck<RegistryCallOptions>('services.lastHeartbeatOf', call),
  names: optionCheck<RegistryCallOptions>('services.names', call),
  discover: optionCheck<DiscoverOptions>('services.discover', { ...query, maxAgeMs: true }),
  choose: optionCheck<ChooseOptions>('services.choose', { ...query, strategy: true, stickyKey: true, zone: true }),
  watch: optionCheck<ServiceWatchOptions>('services.watch', query, {
    forFunction: 'A watch calls no function: read its lists with for await.',
  }),
  check: optionCheck<Record<'type' | 'address' | 'path' | 'service' | 'isTls', unknown>>('check', {
    type: true,
    address: true,
    path: true,
    service: true,
    isTls: true,
  }),
  monitor: optionCheck<MonitorOptions>('services.monitor', { check: true, report: true }),
  getConnection(options: ConnectionOptions): ConnectionOptions {
    checkConnection(options);
    checkQuery(options.query);
    return { ...options, outliers: checkOutliers(options.outliers) };
  },
};

const checkConnection = optionCheck<ConnectionOptions>('services.getConnection', {
  ...call,
  credentials: true,
  channelOptions: true,
  query: true,
  zone: true,
  stickyHeader: true,
  outliers: true,
});
const checkQuery = optionCheck<ServiceQuery>('services.getConnection: query', selection);
const checkOutliers = optionCheck<OutlierRules>('services.getConnection: outliers', {
  consecutiveFailures: true,
  baseEjectionMs: true,
  maxEjectionMs: true,
  maxEjectedShare: true,
});
