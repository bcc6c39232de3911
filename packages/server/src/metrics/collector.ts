import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { Gauge, type Registry } from 'prom-client';

/** How a collector gets its stats. */
export interface CollectorOptions {
  /** The value of the label `collector`. */
  readonly name: string;
  readonly runtime: Runtime;
  /** Renews the stats, which its owner keeps. Resolves with whether they are complete. */
  readonly gather: (signal: AbortSignal) => Promise<boolean>;
  /** For how long a scrape waits. */
  readonly waitMs?: number | undefined;
  /** Ends a gathering that no later scrape will use. */
  readonly signal?: AbortSignal | undefined;
}

/** A scrape must not hang on a disk or on the rest of the cluster. */
const scrapeWaitMs = 1_500;
const gatheringMs = 60_000;

const collectorsOf = new WeakMap<Registry, Collector[]>();

/**
 * Gathers stats that take time or can fail, and tells in two series how that went. A gathering that outlasts its scrape goes on, and serves the next.
 *
 * Invariant: one gathering is under way at a time, since each that hangs on a disk keeps a thread of the pool.
 */
export class Collector {
  readonly #options: CollectorOptions;
  #gathering: Promise<boolean> | undefined;
  #refreshing: Promise<boolean> | undefined;
  /** When the last complete gathering began, or else the first of all. */
  #completeAtMs: number | undefined;

  constructor(registry: Registry, options: CollectorOptions) {
    this.#options = options;
    (collectorsOf.get(registry) ?? Collector.#register(registry)).push(this);
  }

  /** Resolves with whether a gathering has been completed in time. All metrics of a scrape call this at once, and share the outcome. Never rejects. */
  refresh(): Promise<boolean> {
    this.#refreshing ??= this.#awaitGathering().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  async #awaitGathering(): Promise<boolean> {
    const { runtime, waitMs = scrapeWaitMs } = this.#options;
    using deadline = new Deadline(runtime, { timeoutMs: waitMs });
    this.#gathering ??= this.#gather().finally(() => {
      this.#gathering = undefined;
    });
    return await untilAborted(this.#gathering, deadline.signal).catch(() => false);
  }

  async #gather(): Promise<boolean> {
    const { gather, name, runtime, signal } = this.#options;
    const beganMs = runtime.clock.monotonicMs();
    this.#completeAtMs ??= beganMs;
    using deadline = new Deadline(runtime, { signal, timeoutMs: gatheringMs });
    try {
      const isComplete = await gather(deadline.signal);
      if (isComplete) this.#completeAtMs = beganMs;
      return isComplete;
    } catch (error) {
      runtime.logger.debug('figures were not gathered for a scrape', { collector: name, error });
      return false;
    }
  }

  get #ageSeconds(): number {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    return Math.round(nowMs - (this.#completeAtMs ?? nowMs)) / 1_000;
  }

  static #register(registry: Registry): Collector[] {
    const collectors: Collector[] = [];
    collectorsOf.set(registry, collectors);
    const add = (name: string, help: string, statOf: (collector: Collector, isComplete: boolean) => number): void => {
      const gauge: Gauge = new Gauge({
        name,
        help,
        labelNames: ['collector'],
        registers: [registry],
        async collect() {
          const set = async (one: Collector) =>
            gauge.set({ collector: one.#options.name }, statOf(one, await one.refresh()));
          await Promise.all(collectors.map(set));
        },
      });
    };
    add(
      'flotilla_collector_success',
      "1 if all of a collector's figures were gathered for this scrape; 0 if some are older or missing.",
      (_collector, isComplete) => (isComplete ? 1 : 0),
    );
    add(
      'flotilla_collector_age_seconds',
      'The time since a collector last began a gathering that became complete, or else since its first.',
      (collector) => collector.#ageSeconds,
    );
    return collectors;
  }
}

/** Joins the texts of registries. Prometheus wants the series of one metric together, under one heading. */
export function joinMetrics(...texts: readonly string[]): string {
  const metrics = new Map<string, string>();
  for (const metric of texts.flatMap((text) => text.split(/^(?=# HELP )/m))) {
    const [help = '', type = '', ...series] = metric.trimEnd().split('\n');
    if (help === '') continue;
    const name = help.split(' ', 3)[2] ?? help;
    metrics.set(name, [metrics.get(name) ?? `${help}\n${type}`, ...series].join('\n'));
  }
  return `${[...metrics.values()].join('\n\n')}\n`;
}
