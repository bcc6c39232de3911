import { describe, expect, it } from 'vitest';
import { formatDuration, parseDuration, parseTime } from '../src/time-text.ts';

const nowMs = Date.parse('2027-01-05T14:23:00Z');

describe('durations', () => {
  it.each([
    ['0s', 0],
    ['250ms', 250],
    ['1h30m', 5_400_000],
    ['7d', 604_800_000],
    ['1d1h1m1s1ms', 90_061_001],
  ])('reads and writes %s', (text, durationMs) => {
    expect(parseDuration(text)).toBe(durationMs);
    expect(formatDuration(durationMs)).toBe(text);
  });

  it.each(['', '20', 'm', '-5m', '5 m', '5m ', 'x5m', '5M', '1w', '999999999999999d'])('refuses "%s"', (text) => {
    expect(parseDuration(text)).toBeUndefined();
  });
});

describe('times', () => {
  it.each([
    ['20m', '2027-01-05T14:03:00.000Z'],
    ['1.5s', '2027-01-05T14:22:58.500Z'],
    ['2027-01-05T14:03:00Z', '2027-01-05T14:03:00.000Z'],
    ['2027-01-05 14:03z', '2027-01-05T14:03:00.000Z'],
    ['2027-01-05T15:03:00.5+01:00', '2027-01-05T14:03:00.500Z'],
    ['2027-01-05 09:33:00,123987 -0430', '2027-01-05T14:03:00.123Z'],
    ['2028-02-29T00:00+02', '2028-02-28T22:00:00.000Z'],
  ])('reads %s', (text, expected) => {
    expect(parseTime(text, nowMs).toISOString()).toBe(expected);
  });

  it.each([
    ['2027-01-05T14:03:00', /no zone. Write 2027-01-05T14:03:00Z/],
    ['2027-01-05', /no zone. Write 2027-01-05T00:00:00Z/],
    ['2027-02-30T00:00:00Z', /calendar has no 2027-02-30/],
    ['2027-01-05T14:61:00Z', /calendar has no/],
    ['2027-01-05T14:03:00+25:00', /offset \+25:00/],
    ['99999d', /1970/],
    ['1799157780', /Expected a time/],
    ['yesterday', /Expected a time/],
  ])('refuses %s', (text, message) => {
    expect(() => parseTime(text, nowMs)).toThrow(message);
  });
});
