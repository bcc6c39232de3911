import { isBuiltInError, parseDuration, parseTime } from '@flotilla/runtime';
import { InvalidArgumentError, Option } from 'commander';

/** A time that was given as a duration ago. */
export class TimeAgo extends Date {
  readonly agoMs: number;

  constructor(time: Date, agoMs: number) {
    super(time);
    this.agoMs = agoMs;
  }
}

/** The option `--at`, whose value is a `Date`. `purpose` begins its help, as in "read the data as they were at this time". */
export function atOption(purpose: string, nowMs: () => number): Option {
  const help = `${purpose}: an ISO time with its zone, such as 2027-01-05T14:03:00Z, or a duration ago, such as 20m`;
  return new Option('--at <time>', help).argParser((text) => {
    try {
      const [time, agoMs] = [parseTime(text, nowMs()), parseDuration(text)];
      return agoMs === undefined ? time : new TimeAgo(time, agoMs);
    } catch (error) {
      throw isBuiltInError(error, 'RangeError') ? new InvalidArgumentError(error.message) : error;
    }
  });
}

/** Reads an option or argument that is a duration, as milliseconds. */
export function durationMs(text: string): number {
  const parsedMs = parseDuration(text);
  if (parsedMs === undefined) throw new InvalidArgumentError('Expected a duration such as 90s, 20m, 1h30m or 7d.');
  return parsedMs;
}
