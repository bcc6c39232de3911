import { Counter, Gauge, type LabelValues, type Metric, type MetricValueWithName, type Registry } from 'prom-client';

/** One value without labels, or a value for each combination of labels. */
export type Samples = number | readonly (readonly [LabelValues<string>, number])[];

/** Adds metrics to a registry whose values are kept elsewhere, and are read at each scrape. */
export class ScrapedMetrics {
  readonly #registry: Registry;
  readonly #prefix: string;

  /** `prefix` begins the name of each metric. */
  constructor(registry: Registry, prefix = '') {
    this.#registry = registry;
    this.#prefix = prefix;
  }

  counter(name: string, help: string, read: () => Samples, labelNames: readonly string[] = []): void {
    this.#add(Counter, { name, help, labelNames }, read);
  }

  gauge(name: string, help: string, read: () => Samples, labelNames: readonly string[] = []): void {
    this.#add(Gauge, { name, help, labelNames }, read);
  }

  /** `read` is given the whole name. The library's own histogram would have to be told of every single sample. */
  histogram(suffix: string, help: string, read: (name: string) => MetricValueWithName<string>[]): void {
    const name = this.#prefix + suffix;
    const get = async () => ({ name, help, type: 'histogram', aggregator: 'sum', values: read(name) });
    this.#registry.registerMetric({ name, help, get, reset() {} } as unknown as Metric);
  }

  #add(
    Kind: typeof Counter | typeof Gauge,
    config: { readonly name: string; readonly help: string; readonly labelNames: readonly string[] },
    read: () => Samples,
  ): void {
    const collect = (): void => {
      const samples = read();
      metric.reset();
      // A reset leaves a 0 in a metric without labels.
      metric.remove({});
      if (typeof samples === 'number') metric.inc(samples);
      else for (const [labels, value] of samples) metric.inc(labels, value);
    };
    const name = this.#prefix + config.name;
    const metric: Counter | Gauge = new Kind({ ...config, name, registers: [this.#registry], collect });
  }
}

/** The name of a field in Prometheus: `raftMailboxLength` reads `raft_mailbox_length`. */
export function snakeCase(field: string): string {
  return field.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
}
