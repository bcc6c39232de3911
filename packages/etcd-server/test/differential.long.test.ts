import { type CoordinationBackend, openEtcdBackend } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { compareRandomly } from '../../coordination/test/compliance/compare-randomly.ts';
import { type EtcdProcess, isEtcdInstalled, startEtcd } from '../../coordination/test/etcd/etcd-process.ts';
import { type MemoryNode, startMemoryNode } from './memory-node.ts';

const runtime = createSystemRuntime({ logger: silentLogger });

describe.skipIf(!isEtcdInstalled())('a node beside a real etcd, both asked by the same client', () => {
  let etcd: EtcdProcess;
  let node: MemoryNode;
  let theirs: CoordinationBackend;
  let ours: CoordinationBackend;

  beforeAll(async () => {
    [etcd, node] = await Promise.all([startEtcd(), startMemoryNode()]);
    theirs = openEtcdBackend({ endpoints: [etcd.endpoint], runtime });
    ours = openEtcdBackend({ endpoints: [node.endpoint], runtime });
  });

  afterAll(async () => {
    await Promise.all([theirs.close(), ours.close()]);
    await Promise.all([etcd.stop(), node.close()]);
  });

  test('gives the same answers to random calls, leases and watches included', async () => {
    const seeds = Array.from(
      { length: process.env['FLOTILLA_SOAK'] === '1' ? 60 : 20 },
      (_, sequence) => 5_000 + sequence,
    );
    await compareRandomly(theirs, ours, seeds);
  });
});
