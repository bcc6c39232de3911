import type { KnownOptions } from '@flotilla/runtime';
import { optionsFlawOf } from '@flotilla/runtime/internal';
import { type CoordinationConfig, CoordinationConfigError, defaultConfig, type TlsConfig } from './config.ts';
import type { CoordinatorOptions } from './coordinator.ts';
import type { ClusterChoice } from './open-backend.ts';

const besideConfig: KnownOptions<Omit<CoordinatorOptions, keyof CoordinationConfig>> = {
  dataDirectory: true,
  cluster: true,
  backend: true,
  schemas: true,
  encryptionKeys: true,
  runtime: true,
  metricsRegistry: true,
};
const tls: KnownOptions<TlsConfig> = { ca: true, cert: true, key: true, serverName: true };
const cluster: KnownOptions<ClusterChoice> = { schedulers: true, certs: true, isShortLived: true };
const places = ['endpoints', 'dataDirectory', 'cluster', 'backend'] as const;

/**
 * Checks the names of the options of `create`. A coordinator that has no place by mistake would keep nothing, and its locks would exclude nobody.
 *
 * @throws {CoordinationConfigError}
 */
export function checkCoordinatorOptions(options: CoordinatorOptions): void {
  checkNames('create', options, { ...defaultConfig, ...besideConfig });
  const { configCenter, distributedLock, retry, serviceRegistry } = defaultConfig;
  for (const [name, known] of Object.entries({ cluster, configCenter, distributedLock, retry, serviceRegistry, tls }))
    checkNames(name, options[name as keyof CoordinatorOptions], known);
  const unset = places.find((name) => name in options);
  if (unset !== undefined && places.every((name) => options[name] === undefined))
    throw new CoordinationConfigError([`${unset}: is undefined; leave it out for a coordinator in memory`]);
}

function checkNames(name: string, options: unknown, known: object): void {
  const flaw = optionsFlawOf(options, known);
  if (flaw !== undefined) throw new CoordinationConfigError([`${name}: ${flaw}`]);
}
