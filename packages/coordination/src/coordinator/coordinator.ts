import {
  type CloseOptions,
  type CloseWaits,
  type Closing,
  closeOptionCheck,
  createPinoLogger,
  createSystemRuntime,
  type Runtime,
  SingleClose,
} from '@flotilla/runtime';
import type { Registry } from 'prom-client';
import type { CallOptions, CoordinationBackend } from '../backend/coordination-backend.ts';
import { ConfigCenter } from '../config-center/config-center.ts';
import { ClosedError, optionCheck, withCoordinationErrors } from '../coordination-error.ts';
import { DistributedLock } from '../lock/distributed-lock.ts';
import { Election } from '../lock/election.ts';
import { createServiceRegistry } from '../registry/backend-service-registry.ts';
import type { ServiceRegistry } from '../registry/service-registry.ts';
import { type BackendSessions, sessionsOf } from '../session/backend-sessions.ts';
import { inBackground } from '../session/session.ts';
import { type CoordinationConfig, resolveCoordinationConfig } from './config.ts';
import { CoordinationCalls } from './coordination-calls.ts';
import { CoordinationMetrics } from './coordination-metrics.ts';
import { type CoordinatorOptions, checkCoordinatorOptions } from './coordinator-options.ts';
import { ObservedBackend } from './observed-backend.ts';
import { observeMethods } from './observed-methods.ts';
import { openBackend } from './open-backend.ts';
import { RetryPolicy } from './retry-policy.ts';

/**
 * Service registry, locks and configuration over one backend.
 *
 * Without any option it is embedded: a node in this process that keeps its data in memory. `dataDirectory` keeps them on disk, `endpoints`
 * uses an etcd cluster, `cluster` a cluster of storage nodes, and `backend` a backend that the caller has opened. Only the last stays open
 * when the coordinator is closed; an open coordinator keeps its process alive.
 *
 * @throws {CoordinationConfigError} with code `invalidConfig`; {CoordinationError} when the backend cannot be opened.
 */
export async function create(options: CoordinatorOptions = {}): Promise<Coordinator> {
  checkCoordinatorOptions(options);
  const config = resolveCoordinationConfig(options);
  const runtime = options.runtime ?? systemRuntime(config);
  const opened = await withCoordinationErrors('opening the backend', () => openBackend(config, options, runtime));
  return new Coordinator({ config, runtime, options, ...opened });
}

function systemRuntime({ logLevel }: CoordinationConfig): Runtime {
  // Standard output is the application's.
  const destination = { write: (line: string) => process.stderr.write(line) };
  return createSystemRuntime({ logger: createPinoLogger({ level: logLevel, pretty: false, destination }) });
}

interface CoordinatorParts {
  readonly config: CoordinationConfig;
  readonly runtime: Runtime;
  readonly options: CoordinatorOptions;
  readonly backend: CoordinationBackend;
  /** Whether the backend is closed with the coordinator. */
  readonly isOwn: boolean;
  /** Called before each write of configuration, and refuses it by throwing. */
  readonly checkConfigWrite?: (() => void) | undefined;
  /** Shared with the program's other clients of the same cluster. */
  readonly closeWaits?: CloseWaits | undefined;
}

const checkElectionOptions = optionCheck<object>('election', {});
const ofCreate = 'It is an option of create from flotilla/coordination.';
const checkRegistryOptions = optionCheck<object>('serviceRegistry', {});
const checkLockOptions = optionCheck<object>('lock', {});
const checkCenterOptions = optionCheck<object>(
  'configCenter',
  {},
  { forNames: { encryptionKeys: ofCreate, schemas: ofCreate } },
);
const checkCloseOptions = closeOptionCheck('coordinator.close');

/** Registry, locks and configuration of one backend; made by `create`. */
export class Coordinator implements AsyncDisposable {
  readonly config: CoordinationConfig;
  /** The backend that everything works on; its calls are observed and tried again as the configuration says. */
  readonly backend: CoordinationBackend;
  /** Where the metrics are, if they are enabled. */
  readonly metrics: Registry | undefined;
  readonly #parts: CoordinatorParts;
  readonly #observer: CoordinationCalls;
  readonly #sessions: BackendSessions;
  readonly #singleClose: SingleClose;
  #registry: { readonly inner: ServiceRegistry; readonly outer: ServiceRegistry } | undefined;
  #locks: { readonly inner: DistributedLock; readonly outer: DistributedLock } | undefined;
  readonly #elections = new Set<Election>();
  #configCenter: ConfigCenter | undefined;

  /** Use `create` to make a coordinator. */
  constructor(parts: CoordinatorParts) {
    const { config, runtime, options } = parts;
    this.config = config;
    this.#parts = parts;
    const metrics = config.enableMetrics ? new CoordinationMetrics(options.metricsRegistry) : undefined;
    this.metrics = metrics?.registry;
    this.#observer = new CoordinationCalls({
      clock: runtime.clock,
      logger: runtime.logger,
      metrics,
      isTraced: config.enableTracing,
    });
    this.backend = new ObservedBackend(parts.backend, {
      clock: runtime.clock,
      observer: this.#observer,
      retry: new RetryPolicy(config.retry, runtime),
    });
    this.#sessions = sessionsOf(this.backend, runtime, parts.closeWaits);
    this.#singleClose = new SingleClose(runtime);
    runtime.logger.debug('a coordinator was made', { backend: parts.backend.name });
  }

  /** Services and their instances. */
  serviceRegistry(): ServiceRegistry;
  serviceRegistry(options?: unknown): ServiceRegistry {
    checkRegistryOptions(options);
    this.#checkOpen();
    if (this.#registry === undefined) {
      const inner = createServiceRegistry({
        backend: this.backend,
        runtime: this.#parts.runtime,
        config: this.config.serviceRegistry,
      });
      const calls = ['register', 'deregister', 'updateHealth', 'setDraining', 'discover', 'get', 'names'] as const;
      this.#registry = {
        inner,
        outer: this.#observed(inner, 'serviceRegistry', [...calls, 'choose', 'getConnection']),
      };
    }
    return this.#registry.outer;
  }

  /** Locks that exclude each other across processes. */
  lock(): DistributedLock;
  lock(options?: unknown): DistributedLock {
    checkLockOptions(options);
    this.#checkOpen();
    if (this.#locks === undefined) {
      const inner = new DistributedLock({
        backend: this.backend,
        runtime: this.#parts.runtime,
        ...this.config.distributedLock,
      });
      const calls = ['acquire', 'tryAcquire', 'acquireReentrant', 'acquireReadLock', 'acquireWriteLock'] as const;
      this.#locks = { inner, outer: this.#observed(inner, 'lock', calls) };
    }
    return this.#locks.outer;
  }

  /** Values with versions, history and streams of changes. */
  configCenter(): ConfigCenter;
  configCenter(options?: unknown): ConfigCenter {
    checkCenterOptions(options);
    this.#checkOpen();
    if (this.#configCenter === undefined) {
      const { runtime, options } = this.#parts;
      const { schemas, encryptionKeys } = options;
      const inner = ConfigCenter.open({
        backend: this.backend,
        clock: runtime.clock,
        config: this.config.configCenter,
        schemas,
        encryptionKeys,
        checkWrite: this.#parts.checkConfigWrite,
      });
      const reads = ['get', 'list', 'getVersion', 'getHistory', 'getHistoryVersion', 'diff'] as const;
      const calls = [...reads, 'set', 'delete', 'transact', 'rollback'] as const;
      this.#configCenter = this.#observed(inner, 'configCenter', calls, ['namespace']);
    }
    return this.#configCenter;
  }

  /** An election of one leader by name; it ends with the coordinator. */
  election(name: string): Election;
  election(name: string, options?: unknown): Election {
    checkElectionOptions(options);
    this.#checkOpen();
    const { keyPrefix: _locks, ...times } = this.config.distributedLock;
    const election = new Election(name, { backend: this.backend, runtime: this.#parts.runtime, ...times });
    this.#elections.add(election);
    return election;
  }

  /** Resolves when a quorum of the backend has answered. @throws {CoordinationError}. */
  async ping(options: CallOptions = {}): Promise<void> {
    this.#checkOpen();
    await withCoordinationErrors('asking for a sign of life', () => this.backend.ping(options));
  }

  /**
   * Releases locks, takes registrations out and ends watches; idempotent. Unless the backend was passed in, it also closes all other
   * sessions over `backend`, and then the backend.
   */
  async close(given?: CloseOptions): Promise<void> {
    const options = checkCloseOptions(given);
    await this.#singleClose.run(options, (closing) => this.#close(closing));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(closing: Closing): Promise<void> {
    const { backend, isOwn } = this.#parts;
    const { closed, unrevoked } = this.#sessions;
    try {
      const parts = [this.#registry?.inner, this.#locks?.inner, ...this.#elections];
      await Promise.all(parts.map((part) => part?.close(closing)));
      if (isOwn) await Promise.all([...unrevoked].map((session) => session.close(closing)));
    } finally {
      if (isOwn) {
        closed.abort(new ClosedError('the coordinator was closed'));
        // These were opened meanwhile.
        for (const session of unrevoked) session.close(inBackground).catch(() => {});
        await backend.close();
      }
    }
  }

  #observed<Target extends object>(
    target: Target,
    part: string,
    calls: readonly (keyof Target & string)[],
    views: readonly (keyof Target & string)[] = [],
  ): Target {
    const { enableMetrics, enableTracing } = this.config;
    if (!enableMetrics && !enableTracing) return target;
    return observeMethods(target, { part, calls, views }, this.#observer);
  }

  #checkOpen(): void {
    if (this.#singleClose.hasBegun) throw new ClosedError('the coordinator was closed');
  }
}
