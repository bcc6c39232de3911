import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { defaultRawClientConfig } from '../src/config.ts';
import { fetchRegionHash } from '../src/region-hash.ts';

test.for([
  { compute: true, type: 'answered' },
  { compute: false, type: 'silent' },
])('a store that takes 20 s is waited for only if it has to compute: %o', async ({ compute, type }) => {
  const channels = {
    attempt: async (_store: number, _method: unknown, _request: unknown, _signal: unknown, limitMs: number) =>
      limitMs > 20_000 ? { type: 'answered', response: { hashes: [] } } : { type: 'broken', cause: new Error('late') },
  };
  const parts = { channels, config: defaultRawClientConfig, runtime: new SimulatedWorld(1).createRuntime('client') };
  const report = await fetchRegionHash(parts as never, 1, { regionId: 2, compute }, { timeoutMs: 60_000 });
  expect(report.type).toBe(type);
});
