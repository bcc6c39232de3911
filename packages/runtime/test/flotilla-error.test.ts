import { expect, test } from 'vitest';
import { FlotillaError } from '../src/flotilla-error.ts';

class Conflict extends FlotillaError {
  readonly code = 'conflict';
  readonly other = 2n ** 60n;
}

test('an error with a bigint can be logged as JSON', () => {
  expect(JSON.stringify(new Conflict('lost'))).toBe('{"code":"conflict","other":"1152921504606846976"}');
});
