// The day on which a time falls in a named zone.
import { types } from 'node:util';
import { RowWorkError } from './row-work.ts';

const dayMs = 86_400_000;
/** The times whose year has four digits in every zone. */
const firstMs = Date.parse('0000-01-02T00:00Z');
const lastMs = Date.parse('9999-12-30T00:00Z');
const isoTime = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?)(?:(Z)|([+-]\d\d)(?::?(\d\d))?)?)?$/;
const offsetText = /([+\u2212-])(\d\d):(\d\d)(?::(\d\d))?$/;
const maxRemembered = 65_536;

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

  /** The day, as `2024-03-31`, of a Date, of Unix milliseconds or of a text of ISO 8601. A text without an offset is a time of this zone. */
  dayOf(time: unknown): string | undefined {
    if (typeof time === 'string') return this.#dayOfText(time);
    const ms = typeof time === 'number' || types.isDate(time) ? Math.floor(Number(time)) : Number.NaN;
    if (!(ms >= firstMs && ms <= lastMs)) return undefined;
    const day = Math.floor(ms / dayMs);
    const before = this.#offsetAtMidnight(day);
    const offsetMs = before === this.#offsetAtMidnight(day + 1) ? before : this.#offsetAt(ms);
    return this.#nameOfDay(Math.floor((ms + offsetMs) / dayMs));
  }

  #dayOfText(text: string): string | undefined {
    const [, day, time = '00:00', utc, hours, minutes = '00'] = isoTime.exec(text) ?? [];
    // PostgreSQL writes `+01`, and `strftime` `+0100`.
    const offset = hours === undefined ? utc : `${hours}:${minutes}`;
    const midnightMs = day === undefined ? Number.NaN : Date.parse(day);
    // `Date.parse` takes the 30th of February.
    if (Number.isNaN(midnightMs) || this.#nameOfDay(midnightMs / dayMs) !== day) return undefined;
    const ms = Date.parse(`${day}T${time}${offset ?? 'Z'}`);
    return offset === undefined && !Number.isNaN(ms) ? day : this.dayOf(ms);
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
