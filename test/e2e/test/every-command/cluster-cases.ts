import { waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished } from 'vitest';
import type { ListedRegion, RegionCluster } from '../../src/region-cluster.ts';
import { type CommandCases, type CommandUnderTest, row, tooWide } from './command-case.ts';

/** A cluster of four nodes whose scheduler moves nothing by itself. */
export interface StillCluster {
  readonly cluster: RegionCluster;
  /** The address of the first node. */
  readonly node: string;
  /** The store of the fourth node, which has only the replicas that cases give it. */
  readonly spare: number;
}

/** The commands for regions, stores and the scheduler. */
export const clusterCases: CommandCases<StillCluster> = {
  async status(command, { cluster, node }) {
    await waitUntil('a status without trouble', async () => {
      const { problems, tolerates } = JSON.parse((await cluster.run('status', '--json')).output.toString());
      return problems.length === 0 && tolerates === 1;
    });
    const text = await command.run('', /^cluster \d+: 4 stores, \d+ regions\n/);
    for (const cells of [[1, node, 'up'], ['\\(coordination\\)'], ['leader'], ['writes']]) {
      expect(text).toMatch(row(...cells));
    }
  },
  async top(command) {
    await command.other('put 1 a --in busiest');
    const text = await command.run('--once --seconds 30 --limit 100', /^\S+ +the last 30 s on \d stores: /);
    expect(text).toMatch(/^busiest +\d+% /m);
    expect(text).toMatch(/^flotilla \(pid /m);
    expect(tooWide(text)).toEqual([]);
    await command.interrupt('--seconds 30', /^COLLECTION .*^CLIENT /ms);
  },
  async 'store safe-to-stop'(command, { spare }) {
    await command.run(`${spare} --wait`, new RegExp(`^store ${spare} can be stopped now; `, 'm'));
    await command.run('999', /^error: there is no store 999; /, 73);
  },
  async 'region split'(command) {
    const keys = 'z-a-key-that-is-too-long-for-a-column zä';
    const split = /^✓ (split at z-a-key-\S+, zä)\noperator \d+: done: ✓ \1\n$/;
    await command.run(`${(await regionOf(command, 'z')).id} ${keys} --wait`, split);
  },
  async 'region list'(command) {
    await command.run('', row('\\d+', '\\(coordination\\)', '\\d+/\\d+'));
    await command.interrupt('--watch', /regions\n[\s\S]*regions\n/);
  },
  async 'region show'(command) {
    await command.run('--key ship', row('\\d+', '\\d+', 'leader', 'up to date'));
  },
  async 'region hash'(command) {
    await command.run('--all', /^(\d+) of \1 regions have equal replicas\n$/m);
  },
  async purge(command) {
    await command.run('', /^purged 4 stores of what was erased before \d{4}-/m);
  },
  async 'region explain'(command) {
    await command.run(`${(await regionOf(command, 'ship')).id}`, /^lately\n {2}\S/);
  },
  async 'region transfer-leader'(command) {
    const region = await newRegion(command);
    const store = followerOf(region);
    await command.run(`${region.id} ${store} --wait`, new RegExp(`: done: ✓ hand leadership .* on store ${store}\n$`));
  },
  async 'region add-peer'(command, { spare }) {
    await command.run(`${(await newRegion(command)).id} ${spare} --wait`, new RegExp(`: done: ✓ add .*store ${spare}`));
  },
  async 'region remove-peer'(command, { cluster, spare }) {
    const { id } = await newRegion(command);
    await command.other(`region add-peer ${id} ${spare} --wait`);
    // A replica that wins an election during its removal cancels the operator. One on a paused node cannot win.
    cluster.processes.pause(3);
    onTestFinished(() => cluster.processes.resume(3));
    await command.run(`${id} ${spare} --wait`, new RegExp(`: done: .*remove .*store ${spare}`));
  },
  async 'region move-peer'(command, { spare }) {
    const region = await newRegion(command);
    await command.run(`${region.id} ${followerOf(region)} ${spare} --wait`, /: done: ✓ add .* ✓ remove /);
  },
  async 'region cancel'(command, world) {
    const { regionId, id } = await stuckOperator(command, world);
    await command.run(`${regionId}`, new RegExp(`^operator ${id}: cancelled`));
  },
  async 'operator cancel'(command, world) {
    const { id } = await stuckOperator(command, world);
    await command.run(`${id}`, new RegExp(`^operator ${id}: cancelled`));
  },
  async 'operator list'(command) {
    await newRegion(command);
    await command.run('--all', /^region \d+, operator \d+: done: ✓ split at /m);
  },
  async 'store list'(command, { node }) {
    expect(await command.run('', row(1, node, 'up'))).toMatch(row('capacity'));
  },
  async 'store show'(command, { node }) {
    await command.run('1', row(1, node, 'up'));
    await command.run('999', /^error: there is no store 999\n$/, 73);
  },
  async 'store set'(command) {
    await command.run('1 --label zone=north', /^$/);
    expect(await command.other('store show 1 --json')).toContain('"zone":"north"');
  },
  async 'store remove'(command, { spare }) {
    await command.other(`region add-peer ${(await newRegion(command)).id} ${spare} --wait`);
    await command.run(`${spare}`, new RegExp(`^store ${spare} is leaving: \\d+ replicas? left to move`));
  },
  async 'store restore'(command, { spare }) {
    await command.run(`${spare}`, new RegExp(`^store ${spare} stays in the cluster\n$`));
  },
  async 'scheduler add'(command) {
    await command.run('shuffle-leader', /^$/);
    expect(await command.other('scheduler list')).toMatch(row('shuffle-leader', 'active'));
  },
  async 'scheduler pause'(command) {
    await command.run('shuffle-leader', /^$/);
  },
  async 'scheduler list'(command) {
    await command.run('', row('shuffle-leader', 'paused'));
  },
  async 'scheduler resume'(command) {
    await command.run('shuffle-leader', /^$/);
    expect(await command.other('scheduler list')).toMatch(row('shuffle-leader', 'active'));
  },
  async 'scheduler remove'(command) {
    await command.run('shuffle-leader', /^$/);
    expect(await command.other('scheduler list')).not.toContain('shuffle-leader');
  },
  async 'scheduler explain'(command) {
    await command.run('balance-leader', /^lately\n[\s\S]*^balance-leader\n {2}\S/m);
  },
  async 'scheduler set'(command) {
    await command.run('storeLimitPerMin=1000', /^$/);
    await command.run('nonsense=1', /^error: .*nonsense/, 65);
  },
  async 'scheduler settings'(command) {
    await command.run('', row('storeLimitPerMin', 1000, 0, 'replicas that'));
  },
  async 'scheduler members'(command, { node }) {
    await command.run('', row(1, node, '(leader|follower)', 'alive'));
  },
  async 'scheduler members remove'(command, { cluster, node }) {
    const member = (await cluster.members()).find(({ role, address }) => role === 'follower' && address !== node);
    await command.run(`${member?.id}`, new RegExp(`^member ${member?.id} is removed`));
  },
};

async function regionOf(command: CommandUnderTest, key: string): Promise<ListedRegion> {
  return JSON.parse(await command.other(`region show --key ${key} --json`));
}

let splits = 0;

/** Splits off a region that no case has changed, and waits until the scheduler knows its leader. */
async function newRegion(command: CommandUnderTest): Promise<ListedRegion> {
  splits += 1;
  // Each key is below the ones before it, so it splits the region that all cases leave alone.
  const key = `y${99 - splits}`;
  await command.other(`region split ${(await regionOf(command, key)).id} ${key} --wait`);
  return waitUntil(`the region that begins at ${key}`, async () => {
    const region = await regionOf(command, key);
    const { startKey } = region as ListedRegion & { readonly startKey: string };
    return Buffer.from(startKey, 'base64').toString().endsWith(key) && region.leader !== null ? region : undefined;
  });
}

function followerOf({ leader, peers }: ListedRegion): number | undefined {
  return peers.find(({ storeId }) => storeId !== leader?.storeId)?.storeId;
}

/** An operator that cannot end during the test, because the node that is to get a replica is paused. */
async function stuckOperator(command: CommandUnderTest, { cluster, spare }: StillCluster) {
  const region = await newRegion(command);
  cluster.processes.pause(3);
  onTestFinished(() => cluster.processes.resume(3));
  const operator = await command.other(`region add-peer ${region.id} ${spare} --json`);
  return JSON.parse(operator) as { readonly id: number; readonly regionId: number };
}
