import {
  authFlowTestSuite,
  caseInsensitiveTestSuite,
  joinsTestSuite,
  normalTestSuite,
  testAdapter,
  transactionsTestSuite,
  uuidTestSuite,
} from '@better-auth/test-utils/adapter';
import { open } from 'flotilla';
import { createAuthIndexes, flotillaAdapter } from '../../examples/web/better-auth.mjs';

// These are all of Better Auth's suites but the one for numeric ids, which the adapter refuses.

const db = await open();
const suites = await testAdapter({
  adapter: () => flotillaAdapter(db),
  // The suites change the schema, and expect the constraints of the former one to be gone.
  async runMigrations(options) {
    for (const collection of (await db.collections()).map((name) => db.collection(name)))
      for (const { name } of await collection.indexes()) await collection.dropIndex(name);
    await createAuthIndexes(db, options);
  },
  tests: [
    normalTestSuite(),
    transactionsTestSuite(),
    authFlowTestSuite(),
    caseInsensitiveTestSuite(),
    joinsTestSuite(),
    uuidTestSuite(),
  ],
  onFinish: () => db.close(),
});
suites.execute();
