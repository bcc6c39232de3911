import { textOfValue, typedJsonOf, valueOfText, valueOfTypedJson } from '@flotilla/transaction';
import * as fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { z } from 'zod';
import { gt, gte, lt, open } from '../../src/index.ts';

const db = await open();
afterAll(() => db.close());

const structured = { values: 'structured' } as const;
const noon = Temporal.Instant.from('2026-01-31T12:00:00.000000001Z');
const day = Temporal.PlainDate.from('2026-01-31');

const instants = fc.bigInt(-(8n * 10n ** 21n), 8n * 10n ** 21n).map((time) => new Temporal.Instant(time));
const recent = fc.bigInt(-(3n * 10n ** 18n), 3n * 10n ** 18n).map((time) => new Temporal.Instant(time));
const zones = fc.constantFrom('UTC', '+05:45', 'Europe/Paris', 'Australia/Lord_Howe', 'Asia/Calcutta');
const zoned = fc.oneof(
  fc.tuple(instants, zones).map(([time, zone]) => time.toZonedDateTimeISO(zone)),
  fc
    .tuple(recent, zones, fc.constantFrom('iso8601', 'gregory', 'hebrew', 'japanese'))
    .map(([time, zone, calendar]) => time.toZonedDateTimeISO(zone).withCalendar(calendar)),
);
const durations = fc
  .tuple(fc.array(fc.oneof(fc.constant(0), fc.nat(59), fc.nat()), { minLength: 10, maxLength: 10 }), fc.boolean())
  .map(([units, isNegative]) => new Temporal.Duration(...units.map((count) => (isNegative ? -count : count))));
const temporals = fc.oneof(
  instants,
  zoned,
  zoned.map((time) => time.toPlainDate()),
  zoned.map((time) => time.toPlainDateTime()),
  zoned.map((time) => time.toPlainTime()),
  durations,
);

/** All that a value of Temporal holds, by its own getters. */
function factsOf(value: unknown): unknown[] {
  const units = ['years', 'months', 'weeks', 'days', 'hours', 'minutes', 'seconds', 'milliseconds', 'microseconds'];
  const names = [Symbol.toStringTag, 'epochNanoseconds', 'timeZoneId', 'calendarId', ...units, 'nanoseconds'];
  return [String(value), ...names.map((name) => Reflect.get(value as object, name))];
}

test('a value of Temporal comes back exactly, also from the texts of the tools', async () => {
  const values = db.collection('values', structured);
  const property = fc.asyncProperty(temporals, async (time) => {
    const value = { list: [time], map: new Map([[time, new Set([time])]]) };
    await values.put('a', value);
    const copies = [
      await values.get('a'),
      valueOfText(textOfValue(value)),
      valueOfText(textOfValue(value, 40)),
      valueOfTypedJson(JSON.parse(JSON.stringify(typedJsonOf(value)))),
    ];
    for (const { list, map } of copies as (typeof value)[]) {
      const parts = [...list, ...map.keys(), ...[...map.values()].flatMap((set) => [...set])];
      expect(parts.map(factsOf)).toEqual([time, time, time].map(factsOf));
    }
  });
  await fc.assert(property, { seed: 116, numRuns: 100 });
});

test.each([
  [new Date(1_000), 'c1 f93c00'],
  [new Temporal.Instant(-1n), 'd9d9f7 d903e9 a2 0120 281a3b9ac9ff'],
  [new Temporal.ZonedDateTime(0n, 'UTC', 'roc'), 'd9d9f7 d903e9 a3 0100 2963555443 2aa164752d636163726f63'],
  [new Temporal.PlainDate(1940, 10, 9), 'd9d9f7 d864 3929b3'],
  [
    new Temporal.Duration(0, 1),
    `d9d9f7 d81b 8b 71${Buffer.from('Temporal.Duration').toString('hex')} 0001 0000000000000000`,
  ],
])('the stored bytes of value %# stay as they are', async (value, hex) => {
  await db.collection('bytes', structured).put('a', value);
  const stored = await db.collection('bytes', { values: 'bytes' }).get('a');
  expect(Buffer.from(stored ?? []).toString('hex')).toBe(`d9d9f7${hex.replaceAll(' ', '')}`);
});

test('what would not come back is refused, with what to do', async () => {
  await expect(db.collection('json').put('a', { noon })).rejects.toThrow(
    /value\.noon: .*values: 'structured'.*Temporal/,
  );
  const values = db.collection('refused', structured);
  await expect(values.put('a', new (class Day extends Temporal.PlainDate {})(2026, 1, 1))).rejects.toThrow('of Day');
  await expect(values.put('a', day.toPlainYearMonth())).rejects.toThrow('PlainYearMonth');
  expect(() => valueOfText('Temporal.Duration.from({ hours: 1, minute: 2 })')).toThrow('no valid Temporal.Duration');
  expect(() => valueOfTypedJson({ '$Temporal.PlainDate': '2026-02-30' })).toThrow('a day such as');
});

test('conditions, totals and patches keep nanoseconds, also when scans are repeated', async () => {
  const events = db.collection<{ at: Temporal.Instant | Date; on: Temporal.PlainDate }>('events', structured);
  const [later, late] = [noon.add({ nanoseconds: 1 }), noon.add({ hours: 11 })];
  await events.put('a', { at: noon, on: day });
  await events.put('b', { at: new Date(noon.epochMilliseconds), on: day.add({ days: 1 }) });
  await events.put('c', { at: noon, on: day.withCalendar('hebrew') });
  await events.put('d', { at: noon, on: day });
  await events.patch('c', { set: { at: later } });
  await db.transaction(async (tx) => tx.in(events).patch('d', { set: { at: late } }));
  for (let round = 0; round < 4; round += 1) {
    expect(await Array.fromAsync(events.keys({ where: { at: gt(noon) } }))).toEqual(['c', 'd']);
    expect(await events.count({ where: { at: lt(noon) } })).toBe(1);
    expect(await events.count({ where: { on: day } })).toBe(3);
    const { max, min } = await events.aggregate({ where: { at: gte(noon) }, min: 'at', max: 'at' });
    expect([min, max].map(factsOf)).toEqual([noon, late].map(factsOf));
    expect(await events.aggregate({ groupBy: { day: 'at', timeZone: 'Europe/Paris' } })).toEqual([
      { group: '2026-01-31', count: 3 },
      { group: '2026-02-01', count: 1 },
    ]);
  }
});

test('an index orders each class of Temporal, and selects what a condition selects', async () => {
  const zoned = noon.toZonedDateTimeISO('Europe/Paris');
  for (const first of [noon, zoned, day, zoned.toPlainDateTime(), zoned.toPlainTime()]) {
    const unit = first === day ? 'days' : 'nanoseconds';
    const times = [-1, 0, 1].map((count) => first.add({ [unit]: count }));
    const events = db.collection<{ at: typeof first }>(first[Symbol.toStringTag], structured);
    await events.createIndex('at', { on: 'at' });
    for (const [place, at] of times.entries()) await events.put(String(2 - place), { at });
    const index = events.by('at');
    expect(await Array.fromAsync(index.keys())).toEqual(['2', '1', '0']);
    expect(await Array.fromAsync(index.keys({ gte: first }))).toEqual(['1', '0']);
    expect(factsOf((await index.get(first))?.at)).toEqual(factsOf(first));
    await events.patch('2', { set: { at: first } });
    expect([await index.count(first), await events.count({ where: { at: first } })]).toEqual([2, 2]);
  }
});

test('a change of nothing but a value of Temporal is a change', async () => {
  const schema = z.object({ on: z.instanceof(Temporal.PlainDate), note: z.string().trim() });
  for (const [name, options] of Object.entries({ plain: structured, checked: { ...structured, schema } })) {
    const days = db.collection<z.infer<typeof schema>>(name, options);
    const next = (value: z.infer<typeof schema> | undefined) => ({
      note: 'a',
      on: (value?.on ?? day).add({ days: 1 }),
    });
    await days.put('a', { on: day, note: 'a' });
    await days.update('a', next);
    await days.rewrite('next day', next);
    expect(String((await days.get('a'))?.on)).toBe('2026-02-02');
  }
});

test("a schema's conversion and its clock reach the stored value", async () => {
  let now = noon;
  const schema = z.object({
    at: z.instanceof(Temporal.Instant).transform((at) => at.round('hour')),
    seen: z
      .unknown()
      .optional()
      .transform(() => now),
  });
  const stamps = db.collection('stamps', { ...structured, schema });
  await stamps.put('a', { at: noon });
  now = noon.add({ hours: 5 });
  await stamps.put('a', { ...(await stamps.get('a')), at: noon.add({ minutes: 61 }) });
  expect(Object.values((await stamps.get('a')) ?? {}).map(String)).toEqual(['2026-01-31T13:00:00Z', String(now)]);
});

test('a job keeps a value of Temporal, and times are taken as Instants', async () => {
  const soon = Temporal.Now.instant().add({ hours: 1 });
  const queue = db.queue<Temporal.PlainDate>('jobs', structured);
  const job = await queue.get(await queue.add(day, { at: soon.toZonedDateTimeISO('Asia/Tokyo') }));
  expect([String(job?.value), job?.state]).toEqual([String(day), 'delayed']);
  const notes = db.collection('notes');
  await notes.put('a', 1, { expiresAt: soon });
  expect((await notes.getEntry('a'))?.expiresAt?.getTime()).toBe(soon.epochMilliseconds);
  await expect(db.snapshot({ at: soon })).rejects.toThrow(new Date(soon.epochMilliseconds).toISOString());
});

test('a Duration is refused in a condition, and as a field to sort or group by', async () => {
  const breaks = db.collection('breaks', structured);
  const pause = Temporal.Duration.from('PT1H');
  await breaks.put('a', { pause, all: [pause] });
  for (const call of [
    () => breaks.count({ where: { pause } as never }),
    () => breaks.aggregate({ max: 'pause' }),
    () => breaks.aggregate({ min: 'all' }),
    () => breaks.aggregate({ groupBy: 'pause' }),
    () => breaks.page({ orderBy: { pause: 'desc' } }),
  ])
    await expect(call()).rejects.toMatchObject({
      code: 'invalidArgument',
      message: expect.stringContaining('has no order; store'),
    });
  const typed = db.collection<{ pause: Temporal.Duration }>('breaks', structured);
  // @ts-expect-error A number is of another kind.
  await expect(typed.count({ where: { pause: gt(0) } })).rejects.toThrow('has no order');
});
