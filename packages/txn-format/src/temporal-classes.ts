// Which values of Temporal can be stored. The package's declarations reach this file, so it must not name cborg, which users do not install.

/** The classes of Temporal that structured values keep. */
export const keptTemporalNames = [
  'Instant',
  'ZonedDateTime',
  'PlainDate',
  'PlainDateTime',
  'PlainTime',
  'Duration',
] as const;

/** The name of such a class. */
export type KeptTemporalName = (typeof keptTemporalNames)[number];

/** The fields of a Duration, in the order of its constructor's parameters. */
export const durationUnits = [
  'years',
  'months',
  'weeks',
  'days',
  'hours',
  'minutes',
  'seconds',
  'milliseconds',
  'microseconds',
  'nanoseconds',
] as const;

/** The names of those classes by their `Symbol.toStringTag`. */
export const namesByTag = new Map<unknown, KeptTemporalName>(
  keptTemporalNames.map((name) => [`Temporal.${name}`, name]),
);

/** The class of a value, if it is among `keptTemporalNames`. */
export function keptTemporalNameOf(value: unknown): KeptTemporalName | undefined {
  if (typeof value !== 'object' || value === null) return undefined;
  return namesByTag.get((value as { readonly [Symbol.toStringTag]?: unknown })[Symbol.toStringTag]);
}
