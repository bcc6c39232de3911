import { TestCluster } from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';

describe('an empty region', () => {
  it('reports a size once it is measured, because the scheduler merges no region of unknown size', async () => {
    const cluster = await TestCluster.start(1);
    await cluster.sleep(2_000);
    expect(cluster.scheduler.regions()).toMatchObject([{ approximateSize: 1, approximateKeys: 0 }]);
    await cluster.close();
  });
});
