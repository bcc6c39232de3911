import { afterAll, beforeAll, test } from 'vitest';
import { type Database, open } from '../../src/index.ts';
import { declareKeyvSuite } from './keyv-suite.ts';
import { passLevelSuite } from './level-suite.ts';

let db: Database;
beforeAll(async () => {
  db = await open();
});
afterAll(() => db.close());

test('FlotillaLevel passes the suite of abstract-level in memory', () => passLevelSuite(db));

declareKeyvSuite('Keyv in memory', () => db);
