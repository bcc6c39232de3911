import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { describe, expect, it } from 'vitest';
import { runLockSoak } from '../src/lock-soak.ts';

const runtime = createSystemRuntime({ logger: silentLogger });
const short = { runtime, seconds: 15, ttlMs: 2000, processes: 5 };

describe('the locks, with holders paused past their ttl and killed', () => {
  it('let in no former holder and come free again, over three storage nodes', async () => {
    const { complaints, counts } = await runLockSoak({ ...short, store: 'cluster', kind: 'flotilla' });
    expect(complaints.join('\n')).toBe('');
    expect((counts['pauses'] ?? 0) + (counts['kills'] ?? 0)).toBeGreaterThan(0);
  });
});
