import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { optionCheck } from '../src/index.ts';

interface Options {
  readonly limit?: number;
  readonly signal?: AbortSignal;
}

let warnings: string[];
let check: (options: unknown) => void;
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((text) => void warnings.push(String(text)));
  check = optionCheck<Options>('scan', { signal: true, limit: true }, 'Use another call.');
});
afterEach(() => void vi.restoreAllMocks());

test('says nothing of known, absent and undefined options', () => {
  for (const options of [undefined, null, {}, { limit: 1 }, { other: undefined }]) check(options);
  expect(warnings).toEqual([]);
});

test('names each unknown option once, with the known ones', () => {
  check({ gte: 'a', limit: 1 });
  check({ gte: 'b', constructor: 1 });
  expect(warnings).toEqual([
    "scan() ignores the unknown option 'gte'. Known options: limit, signal.",
    "scan() ignores the unknown option 'constructor'. Known options: limit, signal.",
  ]);
});

test.each([
  ['k', 'a string'],
  [5, 'a number'],
  [['a', 'b'], 'an array'],
  [Buffer.from('key'), 'bytes'],
  [new AbortController().signal, 'an AbortSignal'],
  [() => {}, 'a function in the place of an object of options. Use another call.'],
])('warns once of %o in the place of options', (options, text) => {
  check(options);
  check(options);
  expect(warnings).toEqual([expect.stringContaining(`scan() ignores ${text}`)]);
});

test('limits the number and length of its warnings, and escapes control characters', () => {
  for (let index = 0; index < 1_000; index += 1) check({ [`\u001b[2J${index}${'x'.repeat(500)}`]: 1 });
  expect(warnings).toHaveLength(32);
  expect(warnings.filter((text) => text.length > 200 || text.includes('\u001b'))).toEqual([]);
});
