import { checkOptions, invalid, shown } from '@flotilla/collection';
import { Cron } from 'croner';
import type { ScheduleTimes } from './queue-calls.ts';
import { limits } from './queue-limits.ts';

/** The times of a schedule, with their default. */
export interface CronTimes {
  readonly cron: string;
  readonly timeZone: string;
}

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkedTimes(times: ScheduleTimes): ScheduleTimes {
  checkOptions('schedule', times, { cron: true, timeZone: true });
  const { cron, timeZone } = times ?? {};
  // Croner takes a text with a colon for a date.
  if (typeof cron !== 'string' || cron.length > limits.maxCronLength || cron.includes(':')) {
    throw invalid(`cron: must be a pattern such as '0 3 * * *', got ${shown(cron)}`);
  }
  if (timeZone !== undefined && !isTimeZone(timeZone))
    throw invalid(`timeZone: must be a name such as 'Europe/Berlin', got ${shown(timeZone)}`);
  return { cron, timeZone };
}

/**
 * The first occurrence after a time; `undefined` if there is none. As in Vixie cron, a fixed time of day occurs once on the days on which
 * the clocks change, and a pattern with a wildcard or a step in its time keeps its intervals.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function occurrenceAfter({ cron, timeZone }: CronTimes, ms: number): number | undefined {
  try {
    return new Cron(cron, { timezone: timeZone, fixedTimeRule: 'no-wildcard' }).nextRun(new Date(ms))?.getTime();
  } catch (error) {
    if (!isTimeZone(timeZone)) throw invalid(`timeZone: the runtime of this process does not know ${shown(timeZone)}`);
    throw invalid(`cron: ${shown(cron)} is no valid pattern: ${(error as Error).message}`);
  }
}

function isTimeZone(timeZone: unknown): boolean {
  try {
    return typeof timeZone === 'string' && new Intl.DateTimeFormat('en', { timeZone }) !== undefined;
  } catch {
    return false;
  }
}
