import { type KnownOptions, optionsFlawOf, type Runtime } from '@flotilla/runtime';
import type { Registry } from 'prom-client';
import type { ConfigCenterOptions } from '../config-center/config-center.ts';
import {
  type CoordinationConfig,
  CoordinationConfigError,
  defaultConfig,
  type PartialCoordinationConfig,
  type TlsConfig,
} from './config.ts';
import type { BackendChoice, ClusterChoice } from './open-backend.ts';

/** The options of a coordinator: any field of its configuration, the choice of its backend, and its dependencies. */
export interface CoordinatorOptions
  extends PartialCoordinationConfig,
    BackendChoice,
    Pick<ConfigCenterOptions, 'schemas' | 'encryptionKeys'> {
  /** Clock, timers, random numbers and logger; those of this process unless given, with a log of `logLevel` on standard error. */
  readonly runtime?: Runtime | undefined;
  /** Where metrics are registered, if they are enabled; a registry of its own unless given. */
  readonly metricsRegistry?: Registry | undefined;
}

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
