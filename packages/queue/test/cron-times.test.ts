import { expect, test } from 'vitest';
import { occurrenceAfter } from '../src/cron-times.ts';

/** The next occurrences in Berlin as days and times of UTC, each looked for a moment after the one before. */
function occurrences(cron: string, from: string, count: number): string[] {
  let ms = Date.parse(from);
  return Array.from({ length: count }, () => {
    ms = occurrenceAfter({ cron, timeZone: 'Europe/Berlin' }, ms + 20) ?? Number.NaN;
    return new Date(ms).toISOString().slice(8, 16);
  });
}

test('a time of day occurs once on the days on which the clocks change', () => {
  expect(occurrences('30 2 * * *', '2026-03-28T00:00Z', 3)).toEqual(['28T01:30', '29T01:00', '30T00:30']);
  expect(occurrences('30 2 * * *', '2026-10-24T00:00Z', 3)).toEqual(['24T00:30', '25T00:30', '26T01:30']);
  expect(occurrences('30 2,14 * * *', '2026-10-25T00:00Z', 2)).toEqual(['25T00:30', '25T13:30']);
});

test('an hourly pattern keeps its interval through the repeated hour', () => {
  expect(occurrences('0 * * * *', '2026-10-24T23:30Z', 3)).toEqual(['25T00:00', '25T01:00', '25T02:00']);
});
