import { CallObserver, errorTypeOf, type Operation, spanKindOf } from '@flotilla/client';
import type { Clock, Logger } from '@flotilla/runtime';
import type { CoordinationMetrics } from './coordination-metrics.ts';

const plans = { client: {}, internal: { kind: 'local' } } as const;
const noArguments: readonly unknown[] = [];

/** Passes the calls of a coordinator through an observer, under the names that its metrics, logs and spans have. */
export class CoordinationCalls {
  readonly metrics: CoordinationMetrics | undefined;
  readonly #logger: Logger;
  readonly #observer: CallObserver;
  readonly #operations = new Map<string, Operation>();

  constructor(parts: {
    readonly clock: Clock;
    readonly logger: Logger;
    readonly metrics?: CoordinationMetrics | undefined;
    readonly isTraced: boolean;
  }) {
    this.metrics = parts.metrics;
    this.#logger = parts.logger;
    this.#observer = new CallObserver({
      clock: parts.clock,
      meterOf: (name) => ({
        record: (durationMs, failure) => this.#record(name, failure ? errorTypeOf(failure.error) : 'ok', durationMs),
      }),
      spans: parts.isTraced
        ? {
            scope: '@flotilla/coordination',
            start: ({ name }, plan) => ({ name: `coordination.${name}`, kind: spanKindOf(plan) }),
          }
        : undefined,
    });
  }

  /**
   * Runs a call, and passes its result or error on.
   *
   * @param name Such as `configCenter.set`: the label of the metrics and the name of the span.
   * @param kind Whether the call leaves the process, for the span.
   */
  observe<T>(name: string, kind: keyof typeof plans, call: () => Promise<T>): Promise<T> {
    const operation = this.#operations.getOrInsertComputed(name, () => this.#observer.operation(name, {}));
    return this.#observer.call(operation, plans[kind], call, undefined, noArguments) as Promise<T>;
  }

  retry(operation: string, error: unknown): void {
    this.metrics?.retry(operation);
    this.#logger.debug('a call failed and is tried again', { operation, code: errorTypeOf(error) });
  }

  #record(operation: string, outcome: string, durationMs: number): void {
    this.metrics?.call(operation, outcome, durationMs);
    if (!this.#logger.isEnabled('debug')) return;
    this.#logger.debug('a call ended', { operation, outcome, durationMs: Math.round(durationMs * 1_000) / 1_000 });
  }
}
