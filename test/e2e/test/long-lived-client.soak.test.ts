import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import { ProcessCluster, waitUntil } from '@flotilla/test-harness';
import { connect } from 'flotilla';
import { expect, onTestFinished, test } from 'vitest';
import { programs } from '../src/programs.ts';

const minute = 60_000;
const runtime = createSystemRuntime({ logger: silentLogger });

/** Puts a key as etcd's clients do; resolves with the node's answer. */
async function putOverEtcd(address: string, value: string): Promise<unknown> {
  const body = JSON.stringify({ key: btoa('etcd'), value: btoa(value) });
  return (await fetch(`http://${address}/v3/kv/put`, { method: 'POST', body })).json();
}

test(
  'clients that met a cluster of one node keep working when it has grown and that node is gone',
  async () => {
    const cluster = await ProcessCluster.create({ programs, scheduler: 'inside' });
    onTestFinished(() => cluster.close());
    const [first, second, third] = [0, 1, 2].map((node) => cluster.planOf(node).listen) as [string, string, string];
    const start = async (node: number): Promise<void> => {
      cluster.spawn(node);
      await cluster.awaitReady(node);
    };
    const written = { header: expect.objectContaining({ revision: expect.any(String) }) };

    await start(0);
    // One client holds a lock and a watch. The other makes no call while the cluster grows.
    const [busy, idle] = [await connect(first, { timeoutMs: minute }), await connect(first, { timeoutMs: minute })];
    onTestFinished(async () => void (await Promise.all([busy.close(), idle.close()])));
    const lock = await busy.locks.acquire('leader', { ttlMs: minute });
    const watch = busy.coordinator.backend.watch({ key: Buffer.from('etcd') });
    await watch.next();
    await idle.put('key', 'one node');
    await idle.transaction(async (tx) => tx.put('key', 'one node'));
    await idle.config.set('key', 'one node');

    await start(1);
    // The second node's own client meets coordination's region before the third node has a replica.
    expect(await putOverEtcd(second, 'two nodes')).toMatchObject(written);
    await start(2);
    await cluster.awaitReplicas();
    await waitUntil('three members of the scheduler that vote', async () => {
      const operators = await OperatorClient.connect({ endpoints: [first], runtime });
      const members = await operators.listMembers().finally(() => operators.close());
      // Until the others know that the change has ended, they cannot do without the first member.
      return members.length === 3 && members.every(({ isVoter, mayLackChange }) => isVoter && !mayLackChange);
    });
    // A lease thread that starts from now on is given the new addresses too.
    await waitUntil('the idle client to know all members', async () => {
      const location = JSON.stringify(idle.coordinator.backend.location);
      return location.includes(second) && location.includes(third);
    });

    await cluster.kill(0);
    await waitUntil('the survivors to lead every region', async () => {
      const statuses = await cluster.statuses();
      const survivors = statuses.map(({ status }) => status.store.id);
      const regions = statuses.flatMap(({ status }) => status.regions);
      return survivors.length === 2 && regions.every(({ leader }) => survivors.includes(leader?.storeId ?? 0));
    });

    expect(await idle.get('key')).toBe('one node');
    await idle.put('key', 'survivors');
    expect(await idle.transaction(async (tx) => tx.get('key'))).toBe('one node');
    await (await idle.locks.acquire('later')).release();
    await lock.renew();
    expect(lock.isHeld).toBe(true);
    for (const address of [second, third]) expect(await putOverEtcd(address, address)).toMatchObject(written);
    const seen: string[] = [];
    for await (const update of watch) {
      if (update.type === 'events') seen.push(...update.events.map(({ kv }) => Buffer.from(kv.value).toString()));
      if (seen.length >= 3) break;
    }
    expect(seen).toEqual(['two nodes', second, third]);
    await lock.release();
  },
  5 * minute,
);
