import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { ProcessCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { programs } from '../src/programs.ts';

const runner = fileURLToPath(new URL('../../../../shared/conformance/etcd/run', import.meta.url));
/** All cases but those that load the cluster for a minute each. */
const cases = '^([^c]|c[^h])';

/** Whether the judges are there: they are beside the checkout, and need etcd's own command. */
function canJudge(): boolean {
  const isThere = existsSync(runner) && spawnSync('etcdctl', ['version']).status === 0;
  if (!isThere) console.warn('no judges for etcd’s protocol beside the checkout, or no etcdctl: skipped');
  return isThere;
}

test.skipIf(!canJudge())(
  'etcd’s own clients find an etcd in three storage nodes',
  async () => {
    const cluster = await ProcessCluster.start({ programs, nodes: 3 });
    try {
      await cluster.awaitReplicas();
      const endpoints = cluster.plans.map(({ listen }) => listen).join(',');
      const env = { ...process.env, ONLY: cases };
      const { stdout } = await promisify(execFile)(runner, [endpoints], { env }).catch((error) => error);
      expect(stdout).toMatch(/\n[1-9]\d* passed, 0 failed\n$/);
    } finally {
      await cluster.close();
    }
  },
  300_000,
);
