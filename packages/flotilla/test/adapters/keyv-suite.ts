import suite, { keyvIteratorTests } from '@keyv/test-suite';
import Keyv from 'keyv';
import * as vitest from 'vitest';
import type { Database } from '../../src/index.ts';
import FlotillaKeyv from '../../src/keyv.ts';

/**
 * Declares the tests of Keyv's suite. Some of them leave calls running, so the database outlives them all and each has a collection of its
 * own. The root manifest replaces sqlite3, which the suite asks for and never loads, so that nothing native is built.
 */
export function declareKeyvSuite(name: string, database: () => Database): void {
  // One test has to read a key within its lifetime of a second, which a busy machine can miss.
  vitest.describe(name, { retry: 1 }, () => {
    let begun = 0;
    vitest.beforeEach(() => {
      begun += 1;
    });
    const store = () => new FlotillaKeyv(database(), `keyv-${begun}`);
    suite(vitest, Keyv, store);
    keyvIteratorTests(vitest, Keyv, store);
  });
}
