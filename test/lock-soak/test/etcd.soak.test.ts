import { spawnSync } from 'node:child_process';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { describe, expect, it } from 'vitest';
import { runLockSoak } from '../src/lock-soak.ts';

const hasEtcd = spawnSync('etcd', ['--version']).status === 0;
const runtime = createSystemRuntime({ logger: silentLogger });
const short = { runtime, seconds: 30, ttlMs: 2000, processes: 5 };
if (!hasEtcd) console.warn('etcd is not on the PATH: locks are not put to the test over it');

describe('the locks, with holders paused past their ttl and killed', () => {
  it.skipIf(!hasEtcd)(
    'let in no former holder and come free again, over etcd',
    async () => {
      const { complaints, counts } = await runLockSoak({ ...short, store: 'etcd', kind: 'flotilla' });
      expect(complaints.join('\n')).toBe('');
      expect((counts['pauses'] ?? 0) + (counts['kills'] ?? 0)).toBeGreaterThan(0);
    },
    90_000,
  );

  it('exclude those of etcd’s Go client, and the other way round, over three storage nodes', async (context) => {
    const options = { ...short, seconds: 15, store: 'cluster', kind: 'mixed' } as const;
    const verdict = await runLockSoak(options).catch((error: Error) => error);
    if (verdict instanceof Error) {
      if (!verdict.message.includes('cannot be built')) throw verdict;
      return context.skip(verdict.message);
    }
    expect(verdict.complaints.join('\n')).toBe('');
    expect(verdict.counts['acquisitions']).toBeGreaterThan(5);
  }, 180_000);
});
