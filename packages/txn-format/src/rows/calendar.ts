// The day on which a time falls in a named zone.

import { RowWorkError } from '../row-work-error.ts';
import { hasOrdinaryYear, isLowNumber, timeOfField } from '../values/time.ts';

const dayMs = 86_400_000;
const firstDayMs = Date.parse('0000-01-01T00:00Z');
const endOfDaysMs = Date.parse('9999-12-31T24:00Z');
const offsetText = /([+\u2212-])(\d\d):(\d\d)(?::(\d\d))?$/;
const maxRemembered = 65_536;
const lowNumberRefusal =
  'groupBy: the field of a day or a month is a number below 1e11, which may be Unix seconds and is no time; ' +
  'store Unix milliseconds, or leave such entries out with a condition such as gte(1e11)';

/** The days of one time zone. Asking `Intl` takes microseconds, so it is asked once for each day of UTC on which the offset stays the same. */
export class Calendar {
  readonly #format: Intl.DateTimeFormat;
  readonly #offsetAtMidnight = remembered((day) => this.#offsetAt(day * dayMs));
  readonly #nameOfDay = remembered((day) => new Date(day * dayMs).toISOString().slice(0, 10));

  /** @throws {RowWorkError} for an unknown zone. */
  constructor(timeZone: string) {
    try {
      this.#format = new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset' });
    } catch (cause) {
      const wanted = "a time zone such as 'UTC' or 'Europe/Berlin'";
      throw new RowWorkError(`groupBy: expected ${wanted}, got ${JSON.stringify(timeZone)}`, { cause });
    }
  }

  /** The day, as `2024-03-31`, of a field that is a time. A time without an offset is one of this zone. @throws {RowWorkError} for a low number. */
  dayOf(field: unknown): string | undefined {
    if (isLowNumber(field)) throw new RowWorkError(lowNumberRefusal);
    const time = timeOfField(field);
    if (time === undefined) return undefined;
    const { isLocal, ms } = time;
    if (isLocal) return ms >= firstDayMs && ms < endOfDaysMs ? this.#nameOfDay(Math.floor(ms / dayMs)) : undefined;
    if (!hasOrdinaryYear(ms)) return undefined;
    const day = Math.floor(ms / dayMs);
    const before = this.#offsetAtMidnight(day);
    const offsetMs = before === this.#offsetAtMidnight(day + 1) ? before : this.#offsetAt(ms);
    return this.#nameOfDay(Math.floor((ms + offsetMs) / dayMs));
  }

  #offsetAt(ms: number): number {
    const [, sign, hours = 0, minutes = 0, seconds = 0] = offsetText.exec(this.#format.format(ms)) ?? [];
    return (sign === '+' ? 1_000 : -1_000) * (Number(hours) * 3_600 + Number(minutes) * 60 + Number(seconds));
  }
}

function remembered<Result>(compute: (day: number) => Result): (day: number) => Result {
  const results = new Map<number, Result>();
  return (day) => {
    let result = results.get(day);
    if (result === undefined) {
      if (results.size >= maxRemembered) results.clear();
      result = compute(day);
      results.set(day, result);
    }
    return result;
  };
}
