import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { startStorageNode, testStorageNodeConfig } from '@flotilla/storage-node';
import { beforeAll, test } from 'vitest';
import { connect, type Database } from '../../src/index.ts';
import { declareKeyvSuite } from './keyv-suite.ts';
import { passLevelSuite } from './level-suite.ts';

let db: Database;
beforeAll(async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'flotilla-adapters-'));
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = await startStorageNode({ ...testStorageNodeConfig, dataDir }, runtime, { version: 'test' });
  db = await connect(node.addresses.scheduler);
  return async () => {
    await db.close();
    await node.close();
    await rm(dataDir, { recursive: true, force: true });
  };
});

test('FlotillaLevel passes the suite of abstract-level over the network', () => passLevelSuite(db));

declareKeyvSuite('Keyv over the network', () => db);
