import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { waitUntil } from '@flotilla/test-harness';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { checkpointPast } from '../src/load-checkpoint.ts';
import { RegionCluster } from '../src/region-cluster.ts';
import { toNdjson, toScanOutput, wordRecords } from '../src/word-records.ts';

const minute = 60_000;
const records = wordRecords(30_000);

let cluster: RegionCluster;
beforeAll(async () => {
  cluster = await RegionCluster.start({ regionMaxBytes: 150_000, regionSplitBytes: 100_000 }, 'inside');
}, 2 * minute);
afterAll(() => cluster?.close());

/** The node that runs the leading member of the scheduler. */
async function leadingNode(): Promise<number> {
  const leader = (await cluster.members()).find(({ role }) => role === 'leader');
  return cluster.processes.plans.findIndex(({ listen }) => listen === leader?.address);
}

/** Asks the second node as etcd's clients do. */
async function etcd(call: string, request: object): Promise<{ readonly members: readonly { readonly ID: string }[] }> {
  const url = `http://${cluster.processes.planOf(1).listen}/v3/cluster/${call}`;
  return (await fetch(url, { method: 'POST', body: JSON.stringify(request) })).json() as Promise<never>;
}

test(
  'nodes that join run the scheduler too: the leading one is killed, a node is added and one removed, and nothing is lost',
  async () => {
    const { processes } = cluster;
    await waitUntil('three members that vote', async () => {
      const roles = (await cluster.members()).map(({ role }) => role);
      return roles.length === 3 && !roles.includes('learner');
    });
    const file = join(processes.directory, 'words.ndjson');
    await writeFile(file, toNdjson(records));
    const load = cluster.spawn(['load', file, '--concurrency', '8']);
    const before = await checkpointPast(load, file, 0);
    const killed = await leadingNode();
    await processes.kill(killed);
    await checkpointPast(load, file, before);
    expect(await waitUntil('another leader', leadingNode)).not.toBe(killed);
    processes.spawn(killed);
    processes.spawn(3);
    await Promise.all([processes.awaitReady(killed), processes.awaitReady(3)]);

    const joined = await waitUntil('the store of the fourth node', () => cluster.storeOf(3));
    const leaving = await waitUntil('the store of the first node', () => cluster.storeOf(0));
    expect((await load.ended).code).toBe(0);
    await waitUntil('regions on the fourth node', async () => ((await cluster.findStore(joined))?.regions ?? 0) >= 2);
    expect((await cluster.run('store', 'remove', String(leaving))).code).toBe(0);
    await waitUntil(
      'the removed store to be empty',
      async () => (await cluster.findStore(leaving))?.state === 'removed',
    );
    const regions = await cluster.regions();
    expect(regions.flatMap(({ peers }) => peers).filter(({ storeId }) => storeId === leaving)).toEqual([]);

    // etcd's clients see the same members, and cannot remove one that the replicas need.
    const { members } = await etcd('member/list', {});
    expect(members.map(({ ID }) => Number(ID))).not.toContain(leaving);
    expect(await etcd('member/remove', { ID: joined })).toMatchObject({
      message: 'etcdserver: re-configuration failed due to not enough started members',
    });

    const scan = await cluster.run('scan');
    expect(scan.output.toString() === toScanOutput(records)).toBe(true);
    await waitUntil('the fourth node to take the place of the first in the scheduler', async () => {
      const addresses = (await cluster.members()).map(({ address }) => address);
      return addresses.length === 3 && addresses.includes(processes.planOf(3).listen);
    });
  },
  5 * minute,
);
