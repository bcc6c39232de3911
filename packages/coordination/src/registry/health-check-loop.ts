import { Deadline, type Runtime, repeat } from '@flotilla/runtime';
import type { ServiceRegistryConfig } from './config.ts';
import type { HealthCheck, HealthProber } from './health-check.ts';
import { HealthTracker } from './health-tracker.ts';
import { parseAddress } from './service-address.ts';
import type { HealthStatus, ServiceInfo } from './service-info.ts';

/** The dependencies of the checks of one instance. */
export interface HealthCheckLoopOptions {
  readonly runtime: Runtime;
  readonly config: ServiceRegistryConfig;
  readonly prober: HealthProber;
  readonly check: HealthCheck;
  /** The instance as it stands; asked before each check. */
  readonly instance: () => ServiceInfo;
  /** The status before the first result; if it is unknown, the first result decides alone. */
  readonly initial: HealthStatus;
  /** Told after every check, so that a report that failed is made again. A failure is logged. */
  readonly report: (status: HealthStatus) => Promise<void>;
  readonly firstDelayMs: number;
}

/** Checks one instance again and again until it is closed; the next check starts one interval after the last one ended. */
export class HealthCheckLoop {
  readonly #options: HealthCheckLoopOptions;
  readonly #tracker: HealthTracker;
  readonly #closing = new AbortController();
  readonly #ended: Promise<void>;

  constructor(options: HealthCheckLoopOptions) {
    this.#options = options;
    this.#tracker = new HealthTracker(options.config, options.initial);
    this.#ended = this.#run();
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await this.#ended;
  }

  async #run(): Promise<void> {
    const { runtime, config, report, instance, firstDelayMs } = this.#options;
    const { signal } = this.#closing;
    await repeat(runtime, { firstPauseMs: firstDelayMs, pauseMs: config.healthCheckIntervalMs, signal }, async () => {
      const status = this.#tracker.record(await this.#isWell());
      if (signal.aborted) return;
      try {
        await report(status);
      } catch (error) {
        if (signal.aborted) return;
        runtime.logger.warn('reporting the result of a health check failed', { service: instance().name, error });
      }
    });
  }

  async #isWell(): Promise<boolean> {
    const { runtime, config, prober, check, instance } = this.#options;
    const target = parseAddress(check.address ?? instance().address);
    if (target === undefined) return false;
    using attempt = new Deadline(runtime, { timeoutMs: config.healthCheckTimeoutMs, signal: this.#closing.signal });
    try {
      await prober.probe(check, target, attempt.signal);
      return !attempt.signal.aborted;
    } catch (error) {
      runtime.logger.debug('a health check failed', { service: instance().name, error });
      return false;
    }
  }
}
