// The values of Temporal in CBOR. A class has a registered tag of its own wherever that tag loses nothing:
//
//   Instant         1001({1: seconds since 1970, -9: nanoseconds})                     RFC 9581
//   ZonedDateTime   the same, with -10: zone, and -11: {"u-ca": calendar} unless ISO   RFC 9581
//   PlainDate       100(days since 1970), in the ISO calendar                          RFC 8943
//
// The others have tag 27, an object by the name of its class. Tag 1002 would turn the units of a Duration into seconds.
//
//   27(["Temporal.Duration", years, months, …, nanoseconds])      27(["Temporal.PlainTime", text of RFC 9557])
import { type DecodeOptions, objectToTokens, Token, Type } from 'cborg';
import { durationUnits, type KeptTemporalName, namesByTag } from './temporal-classes.ts';

const tags = { object: 27, days: 100, time: 1001 } as const;
const keys = { seconds: 1, nanoseconds: -9, zone: -10, suffixes: -11 } as const;
const isoCalendar = 'iso8601';
const secondNanos = 1_000_000_000n;

/** The CBOR of a value of the named class. */
export function temporalTokens(name: KeptTemporalName, value: object): ReturnType<typeof objectToTokens> {
  const [tag, content] = taggedContentOf(name, value);
  return [new Token(Type.tag, tag), objectToTokens(content)];
}

/** The decoders of the tags that `temporalTokens` writes. */
export const temporalDecoders: NonNullable<DecodeOptions['tags']> = {
  [tags.time](content) {
    const fields = new Map(content.entries());
    const seconds = BigInt(fields.get(keys.seconds) as number);
    const nanoseconds = seconds * secondNanos + BigInt((fields.get(keys.nanoseconds) as number | undefined) ?? 0);
    if (!fields.has(keys.zone)) return new Temporal.Instant(nanoseconds);
    const suffixes = fields.get(keys.suffixes) as { readonly 'u-ca': string } | undefined;
    return new Temporal.ZonedDateTime(nanoseconds, fields.get(keys.zone) as string, suffixes?.['u-ca']);
  },
  [tags.days]: (content) => new Temporal.PlainDate(1970, 1, 1).add({ days: content() as number }),
  [tags.object](content) {
    const [className, ...operands] = content() as unknown[];
    const name = namesByTag.get(className);
    if (name === undefined) throw new Error('the value has an object of an unknown class');
    if (name === 'Duration') return new Temporal.Duration(...(operands as number[]));
    return Temporal[name].from(operands[0] as string);
  },
};

function taggedContentOf(name: KeptTemporalName, value: object): [tag: number, content: unknown] {
  if (name === 'Instant' || name === 'ZonedDateTime') return [tags.time, timeFieldsOf(value as Temporal.Instant)];
  if (name === 'PlainDate' && (value as Temporal.PlainDate).calendarId === isoCalendar)
    return [tags.days, (value as Temporal.PlainDate).since('1970-01-01').days];
  const operands =
    name === 'Duration' ? durationUnits.map((unit) => (value as Temporal.Duration)[unit]) : [String(value)];
  return [tags.object, [`Temporal.${name}`, ...operands]];
}

function timeFieldsOf(time: Temporal.Instant | Temporal.ZonedDateTime): Map<number, unknown> {
  const { epochNanoseconds } = time;
  // The fraction is never negative, also before 1970.
  const fraction = ((epochNanoseconds % secondNanos) + secondNanos) % secondNanos;
  const fields = new Map<number, unknown>([[keys.seconds, Number((epochNanoseconds - fraction) / secondNanos)]]);
  if (fraction !== 0n) fields.set(keys.nanoseconds, Number(fraction));
  if (!('timeZoneId' in time)) return fields;
  fields.set(keys.zone, time.timeZoneId);
  if (time.calendarId !== isoCalendar) fields.set(keys.suffixes, { 'u-ca': time.calendarId });
  return fields;
}
