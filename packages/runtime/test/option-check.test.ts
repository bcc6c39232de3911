import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { optionCheck, rangeFlawOf } from '../src/index.ts';

const known = { keyFile: true, limit: true, signal: true, timeoutMs: true, ttlMs: true } as const;
const check = optionCheck<typeof known>('scan', known, { forFunction: 'Use another call.', forNames: { gt: 'No.' } });

test('accepts plain objects of any realm, but no unknown name, whatever its value', () => {
  for (const options of [undefined, {}, { limit: 1 }, { limit: undefined }, Object.create(null)]) check(options);
  expect(() => check({ keyfile: undefined })).toThrow("Did you mean 'keyFile'?");
  check(runInNewContext('({ limit: 1 })'));
  expect(() => check(runInNewContext('({ other: 1 })'))).toThrow("unknown option 'other'");
});

test.each([
  ['keyfile', ". Did you mean 'keyFile'?"],
  ['limti', ". Did you mean 'limit'?"],
  ['ttl', ". Did you mean 'ttlMs'?"],
  ['timeout', ". Did you mean 'timeoutMs'?"],
  ['abortSignal', ". Did you mean 'signal'?"],
  ['gt', '. No.'],
  ['constructor', ''],
])('refuses the option %s', (name, advice) => {
  expect(() => check({ [name]: 1 })).toThrow(
    new TypeError(`scan: unknown option '${name}'; the options are keyFile, limit, signal, timeoutMs, ttlMs${advice}`),
  );
});

test.each([
  ['k', "'k'"],
  [5, '5'],
  [null, 'null'],
  [['a'], "[ 'a' ]"],
  [new AbortController().signal, 'an AbortSignal; write { signal }'],
  [runInNewContext('new Map()'), 'an instance of Map'],
  [Object.create({ limit: 1 }), 'an object that inherits from another'],
  [() => {}, 'a function. Use another call.'],
])('refuses %o in the place of options', (options, text) => {
  expect(() => check(options)).toThrow(`scan: expected an object of options, got ${text}`);
});

test('shortens a long name, and escapes control characters', () => {
  expect(() => check({ [`\u001b[2J${'x'.repeat(100_000)}`]: 1 })).toThrow(/^[ -~]{1,250}$/);
});

test('a range may lack a prefix, but not have one that is undefined', () => {
  const bounds = { prefix: true, end: true };
  for (const range of [undefined, {}, { prefix: '' }, { end: undefined }])
    expect(rangeFlawOf(range, bounds)).toBe(undefined);
  expect(rangeFlawOf({ prefix: undefined }, bounds)).toContain('prefix is undefined');
});
