import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Comparable, compareValues, plainField } from '../src/index.ts';
import { decodeField, fieldText } from '../src/indexes/field-bytes.ts';

const nanoseconds = fc.oneof(fc.bigInt(-2_000_002n, 2_000_002n), fc.bigInt(-(864n * 10n ** 19n), 864n * 10n ** 19n));
const zoned = nanoseconds.map((count) => Temporal.Instant.fromEpochNanoseconds(count).toZonedDateTimeISO('UTC'));
const near = fc.tuple(
  fc.constantFrom(0n, 2n ** 53n, -(2n ** 53n), 2n ** 60n, 2n ** 1024n, -(2n ** 1024n)),
  fc.bigInt(-300n, 300n),
);
const integers = near.map(([base, offset]) => base + offset);
const ofOneKind: fc.Arbitrary<Comparable | null>[] = [
  fc.oneof(integers, integers.map(Number), fc.double({ noNaN: true })),
  fc.oneof(
    zoned,
    zoned.map((time) => time.toInstant()),
    zoned.map((time) => new Date(time.epochMilliseconds)),
  ),
  zoned.map((time) => time.toPlainDate()),
  zoned.map((time) => time.toPlainDateTime()),
  zoned.map((time) => time.toPlainTime()),
  fc.oneof(
    fc.string({ unit: 'binary', maxLength: 2 }),
    fc.uint8Array({ maxLength: 2 }),
    fc.boolean(),
    fc.constant(null),
  ),
];
const pairs = fc.oneof(...[...ofOneKind, fc.oneof(...ofOneKind)].map((field) => fc.tuple(field, field)));

test('the bytes of fields sort as the fields compare, whatever follows them, and give the fields back', async () => {
  const property = fc.property(pairs, fc.boolean(), ([left, right], descending) => {
    const bytesOf = (field: Comparable | null, next = '') =>
      Buffer.from(fieldText(field, { ...plainField, descending }) + next, 'latin1');
    const order = compareValues(left, right) * (descending ? -1 : 1);
    if (order === 0) expect(bytesOf(left)).toEqual(bytesOf(right));
    else {
      expect(Buffer.compare(bytesOf(left, '\xfe'), bytesOf(right, '\0'))).toBe(order);
      expect(Buffer.compare(bytesOf(left, '\0'), bytesOf(right, '\xfe'))).toBe(order);
    }
    const decoded = decodeField(bytesOf(left, '\0'), 0);
    expect([compareValues(decoded?.field, left), decoded?.end]).toEqual([0, bytesOf(left).length]);
  });
  await fc.assert(property, { numRuns: 1_500 });
});
