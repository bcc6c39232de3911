import type { Logger } from '@flotilla/runtime';
import type { Registry } from 'prom-client';
import { ScrapedMetrics } from './scraped-metrics.ts';

/** Adds the count of the log's dropped lines to `registry`. */
export function registerLogMetrics(registry: Registry, logger: Logger): void {
  new ScrapedMetrics(registry).counter(
    'flotilla_log_lines_dropped_total',
    'Log lines that were dropped because the output did not take them.',
    () => logger.droppedLines?.() ?? 0,
  );
}
