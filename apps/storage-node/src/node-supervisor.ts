import { existsSync, realpathSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { EngineError, nodeFormats } from '@flotilla/engine';
import { insecureWarning, portOf } from '@flotilla/program';
import {
  type CloseOptions,
  type Closing,
  closeOptionCheck,
  hasFreeDescriptors,
  lacksDescriptors,
  poll,
  type Runtime,
  retryPolicies,
  SingleClose,
  startWithFreeDescriptors,
  untilAborted,
  withSharedBeat,
} from '@flotilla/runtime';
import { CertificateFiles } from '@flotilla/security';
import { registerProcessMetrics, watchLinks } from '@flotilla/server';
import { registerLogMetrics } from '@flotilla/server/metrics';
import { Registry } from 'prom-client';
import { CleanupStack } from './cleanup-stack.ts';
import type { StorageNodeConfig } from './config.ts';
import { certificatePlaceOf } from './etcd/peer-options.ts';
import { FoundDamage } from './healing/found-damage.ts';
import { HealingState } from './healing/healing-state.ts';
import { NodeError, toNodeError } from './node-error.ts';
import { type NodeRun, type RunOptions, startRun } from './node-run.ts';
import { stopMsOf } from './node-stop.ts';
import { ReadinessProbe } from './readiness-probe.ts';
import { tlsLimitsOf } from './tls-limits.ts';

type SupervisorOptions = Pick<
  RunOptions,
  | 'version'
  | 'playground'
  | 'withoutHttp'
  | 'withoutSchedulerPort'
  | 'onWait'
  | 'machines'
  | 'onMachineWarning'
  | 'onArchiveWarning'
  | 'onStopWarning'
  | 'holdsAllData'
  | 'forceNewCluster'
> & {
  readonly signal?: AbortSignal | undefined;
};
type LastingParts = Omit<RunOptions, 'signal' | 'onWait'>;

/** A stopped run tells its callers the cause for this long. Then it is closed, since its own connections may be what takes the descriptors. */
const shortagePatienceMs = 30_000;

const checkCloseOptions = closeOptionCheck('close');

/** Runs a node, and starts it again on the same addresses whenever damage or a lack of file descriptors ends a run. */
export class NodeSupervisor {
  /** Resolves when the node cannot go on. */
  readonly failed: Promise<NodeError>;
  readonly #parts: LastingParts;
  readonly #cleanup: CleanupStack;
  readonly #closing = new AbortController();
  readonly #supervising: Promise<NodeError | undefined>;
  readonly #singleClose: SingleClose;
  #run: NodeRun;
  #isRestarting = false;

  private constructor(parts: LastingParts, run: NodeRun, cleanup: CleanupStack) {
    // A link may have changed by the next run.
    const dataDir = realpathSync(parts.config.dataDir);
    this.#parts = { ...parts, config: { ...withBoundAddresses(parts.config, run), dataDir } };
    this.#run = run;
    this.#singleClose = new SingleClose(parts.runtime);
    this.#cleanup = cleanup;
    this.#supervising = this.#supervise();
    this.failed = this.#supervising.then((error) => error ?? new Promise<never>(() => {}));
  }

  /** @throws {NodeError}; what had been opened by then is closed again. Rejects with the signal's reason when it aborts. */
  static async start(given: StorageNodeConfig, world: Runtime, options: SupervisorOptions): Promise<NodeSupervisor> {
    // The program may change its working directory.
    const config = { ...given, dataDir: resolve(given.dataDir) };
    const { onWait, signal = new AbortController().signal, ...lasting } = options;
    const cleanup = new CleanupStack((name, error) => world.logger.error(`${name} could not be closed`, { error }));
    try {
      const { close, clusterAddresses, runtime } = watchLinks(await protect(config, withSharedBeat(world), cleanup));
      cleanup.push('the links', close);
      const processMetrics = new Registry();
      registerLogMetrics(processMetrics, runtime.logger);
      const stopSampling = registerProcessMetrics(processMetrics, runtime);
      cleanup.push('the metrics of the process', async () => stopSampling());
      const [probe, healing] = [new ReadinessProbe(runtime.clock), new HealingState(runtime.clock)];
      const parts = { ...lasting, clusterAddresses, config, runtime, processMetrics, probe, healing };
      return new NodeSupervisor(parts, await startHealedRun({ ...parts, onWait, signal }), cleanup);
    } catch (error) {
      await cleanup.run();
      signal.throwIfAborted();
      throw toNodeError('the node cannot start', error);
    }
  }

  /** The latest run. It is closed while the node starts again. */
  get run(): NodeRun {
    return this.#run;
  }

  get isRestarting(): boolean {
    return this.#isRestarting;
  }

  /** The failure for which the latest run is closed, until the node serves again. */
  get stoppedFor(): string | undefined {
    return this.#isRestarting || this.#closing.signal.aborted ? this.#parts.probe.failure : undefined;
  }

  /** The runtime with the node's certificates and links. */
  get runtime(): Runtime {
    return this.#parts.runtime;
  }

  get probe(): ReadinessProbe {
    return this.#parts.probe;
  }

  /** Ends the run, or the restart that is under way. May be called twice. @throws {NodeError} `archiveIncomplete`, when all is closed. */
  async close(options?: CloseOptions): Promise<void> {
    checkCloseOptions(options);
    const close = async (closing: Closing): Promise<void> => {
      this.#closing.abort(new Error('the node is closing'));
      await Promise.all([this.#run.stop(closing), this.#supervising]);
      // A restart may have come through meanwhile.
      await this.#run.stop(closing);
      await this.#cleanup.run();
      const cause = this.#run.archive.shortfall;
      if (cause !== undefined)
        throw new NodeError('archiveIncomplete', `the node has stopped, but ${cause.message}`, { cause });
    };
    await this.#singleClose.run(options, close, stopMsOf(this.#parts.config));
  }

  /** Resolves with the failure that ends the node, or with `undefined` when the node is closed. */
  async #supervise(): Promise<NodeError | undefined> {
    const { healing, probe, runtime } = this.#parts;
    const { signal } = this.#closing;
    try {
      for (;;) {
        const end = await untilAborted(this.#run.ended, signal);
        if (end !== 'reopen') probe.failure = end.message;
        if (lacksDescriptors(end)) {
          runtime.logger.error(`${probe.failure}. The node starts again when it has free file descriptors`);
          await poll(
            runtime,
            { policy: retryPolicies.outage, signal, timeoutMs: shortagePatienceMs },
            hasFreeDescriptors,
          );
        } else if (end instanceof FoundDamage) {
          runtime.logger.error(`${end.message}. The node starts again`);
          healing.noteStop(end);
        } else if (end !== 'reopen') {
          throw end;
        }
        const loss = this.#run.findLoss();
        if (loss !== undefined) throw toNodeError('the store has stopped', loss);
        if (!lacksDescriptors(end)) healing.restarts += 1;
        this.#isRestarting = true;
        await this.#run.stop();
        signal.throwIfAborted();
        this.#run = await startWithFreeDescriptors(runtime, { policy: retryPolicies.outage, signal }, () => {
          const { dataDir } = this.#parts.config;
          // A run would found a new database there.
          if (!existsSync(join(dataDir, nodeFormats.markerName)))
            throw new EngineError('filesLost', 'the directory was deleted or moved while in use', dataDir);
          return startHealedRun({ ...this.#parts, signal });
        });
        this.#isRestarting = false;
        probe.failure = undefined;
        runtime.logger.info('the node serves again', { storeId: this.#run.store.storeId });
      }
    } catch (error) {
      if (signal.aborted) return undefined;
      probe.phase = 'failed';
      const failure = toNodeError('the node cannot start again', error);
      probe.failure = failure.message;
      return failure;
    }
  }
}

/** Starts a run. A start that finds damage is followed by one that heals the damage or refuses it, and `HealingState` limits those. */
async function startHealedRun(options: RunOptions): Promise<NodeRun> {
  for (;;) {
    try {
      return await startRun(options);
    } catch (error) {
      options.signal.throwIfAborted();
      if (!(error instanceof FoundDamage) || options.healing.damage[error.part] !== undefined) throw error;
      options.healing.damage[error.part] = error;
    }
  }
}

const openClientsWarning = "other machines can reach the ports of etcd's clients without a certificate";

/** The runtime with the node's certificates, if it has any. */
async function protect(config: StorageNodeConfig, runtime: Runtime, cleanup: CleanupStack): Promise<Runtime> {
  const place = certificatePlaceOf(config);
  const { insecure } = config;
  if (insecure) runtime.logger.warn(place === undefined ? insecureWarning : openClientsWarning);
  if (place === undefined) return { ...runtime, insecure };
  const certificates = await CertificateFiles.open({ ...place, limits: tlsLimitsOf(config) }, runtime);
  cleanup.push('the certificates', async () => certificates.close());
  return { ...runtime, certificates, insecure };
}

/** The configuration with the ports that the system has chosen. */
function withBoundAddresses(config: StorageNodeConfig, { addresses, link }: NodeRun): StorageNodeConfig {
  const bound = (wanted: string, actual: string): string => (portOf(wanted) === 0 ? actual : wanted);
  return {
    ...config,
    listen: bound(config.listen, addresses.grpc),
    http: bound(config.http, addresses.http || config.http),
    etcdListen: addresses.etcd?.join(','),
    etcdMetricsListen: addresses.etcdMetrics?.join(','),
    schedulerListen: bound(config.schedulerListen, link.listen ?? config.schedulerListen),
  };
}
