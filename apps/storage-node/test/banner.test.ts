import { expect, test } from 'vitest';
import { bannerOf } from '../src/banner.ts';
import { resolveStorageNodeConfig } from '../src/config.ts';
import type { StorageNode } from '../src/storage-node.ts';

const addresses = { grpc: '127.0.0.1:7410', http: '127.0.0.1:7411', scheduler: '127.0.0.1:7400' };
const node = { addresses, clusterId: 7, storeId: 1, hasScheduler: true } as StorageNode;

test.for([
  [{}, 'http://127.0.0.1:7411/', 'npx flotilla status'],
  [{ certs: './certs' }, 'https://127.0.0.1:7411/', 'npx flotilla --certs ./certs status'],
] as const)('with %j, the banner has a link and commands that work', ([options, link, command]) => {
  const banner = bannerOf(node, resolveStorageNodeConfig(options), 'test', false);
  expect(banner).toContain(link);
  expect(banner).toContain(command);
});
