// A program may give a Duration wherever a call takes milliseconds, and an Instant wherever it takes a Date. Both are converted where the
// call begins, mostly by its check of options. Their types go by their tags, so that a program needs no declarations of Temporal.

/** A `Temporal.Duration`. */
export interface TemporalDuration {
  readonly [Symbol.toStringTag]: 'Temporal.Duration';
}

/** A `Temporal.Instant` or a `Temporal.ZonedDateTime`. */
export interface TemporalInstant {
  readonly [Symbol.toStringTag]: 'Temporal.Instant' | 'Temporal.ZonedDateTime';
}

// Behind the checks every span is a number. `flotilla/assembly/declarations.mjs` adds `TemporalDuration` to this type for programs.
/** A number of milliseconds, or a `Temporal.Duration` without months and years. */
export type Milliseconds = number;

/** Makes the error by which a call refuses a bad argument. */
type Refusal = (message: string) => Error;

/** The Date of an Instant or a ZonedDateTime, without the digits beyond milliseconds. Anything else stays as it is. */
export function asDate<Given>(given: Given): Exclude<Given, TemporalInstant> | Date {
  const tag = tagOf(given);
  if (tag !== 'Temporal.Instant' && tag !== 'Temporal.ZonedDateTime') return given as Exclude<Given, TemporalInstant>;
  return new Date((given as Temporal.Instant).epochMilliseconds);
}

/**
 * The milliseconds of a Duration, whose days have 24 hours. A fraction is rounded away from zero, so that no Duration loses its sign.
 * Anything else stays as it is.
 */
export function asMilliseconds<Given>(
  name: string,
  given: Given,
  refusal: Refusal,
): Exclude<Given, TemporalDuration> | number {
  if (tagOf(given) !== 'Temporal.Duration') return given as Exclude<Given, TemporalDuration>;
  const duration = given as Temporal.Duration;
  if (duration.years !== 0 || duration.months !== 0)
    throw refusal(`${name}: months and years have no fixed length, so write ${duration} in days`);
  const weeksMs = duration.weeks * 7 * 86_400_000;
  return weeksMs + duration.sign * Math.ceil(duration.with({ weeks: 0 }).abs().total('milliseconds'));
}

/** Options with a number for each Duration whose name ends in `Ms`. They are copied only if they have one. */
export function inMilliseconds<Options>(options: Options, refusal: Refusal): Options {
  let converted = options;
  for (const name in options) {
    const given = options[name];
    if (typeof given === 'object' && name.endsWith('Ms'))
      converted = { ...converted, [name]: asMilliseconds(name, given, refusal) };
  }
  return converted;
}

function tagOf(value: unknown): unknown {
  return typeof value === 'object' ? (value as Partial<TemporalDuration> | null)?.[Symbol.toStringTag] : undefined;
}
