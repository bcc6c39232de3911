import { join } from 'node:path';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  type EtcdProcess,
  isEtcdInstalled,
  startEtcd,
} from '../../../../packages/coordination/test/etcd/etcd-process.ts';
import { CommandCluster } from '../../src/command-cluster.ts';
import { awaitFirstRegions } from '../../src/first-regions.ts';
import { programs } from '../../src/programs.ts';
import { RegionCluster } from '../../src/region-cluster.ts';
import { accountCases } from './account-cases.ts';
import { archiveCases } from './archive-cases.ts';
import { clusterCases, type StillCluster } from './cluster-cases.ts';
import { type CommandCases, CommandUnderTest, tooWide } from './command-case.ts';
import { covered, groups } from './command-list.ts';
import { coordinationCases } from './coordination-cases.ts';
import { dataCases } from './data-cases.ts';
import { discoveryCases } from './discovery-cases.ts';

// Every command of the installed `flotilla` on a colour terminal of 80 columns, against real nodes. The cases run in their order.

const unusedAddress = `127.0.0.1:${await findFreePorts(1)}`;

// Windows' pseudo-console redraws the screen with sequences of its own, and a process cannot be paused there.
describe.skipIf(process.platform === 'win32')('on a terminal', () => {
  let cluster: RegionCluster;
  let discovery: ProcessUnderTest;
  let etcd: EtcdProcess | undefined;
  let world: StillCluster & { readonly directory: string; readonly registry: string };

  beforeAll(async () => {
    const registry = `127.0.0.1:${await findFreePorts(1)}`;
    discovery = new ProcessUnderTest('discovery', [programs.discovery, '--listen', registry, '--protect', 'false']);
    if (isEtcdInstalled()) etcd = await startEtcd();
    cluster = await RegionCluster.start({ regionMaxBytes: 2 ** 26, regionSplitBytes: 2 ** 25 }, 'inside');
    await awaitFirstRegions((...args) => cluster.run(...args), 3);
    await waitUntil('three voting members', async () => {
      return (await cluster.members()).filter(({ role }) => role !== 'learner').length === 3;
    });
    const limits = ['leader', 'region', 'replica', 'merge', 'hotRegion'].map((kind) => `${kind}ScheduleLimit=0`);
    await cluster.order('scheduler', 'set', ...limits);
    const { processes } = cluster;
    processes.spawn(3);
    const spare = await waitUntil('the fourth store', () => cluster.storeOf(3));
    await waitUntil(
      'the registry',
      async () => (await cluster.run('discovery', '--registry', registry, 'nodes')).code === 0,
    );
    world = { cluster, spare, registry, node: processes.planOf(0).listen, directory: processes.directory };
  });
  afterAll(() => Promise.all([cluster?.close(), discovery?.stop('SIGKILL'), etcd?.stop()]));

  function commandOf(name: string, flags?: readonly string[]): CommandUnderTest {
    const environment = { FLOTILLA_SCHEDULER: world.node, FLOTILLA_REGISTRY: world.registry };
    return new CommandUnderTest(name, { directory: world.directory, environment }, flags);
  }

  function testEach<World>(cases: CommandCases<World>, worldOf: () => World, flagsOf = (): string[] => []): void {
    test.for(Object.entries(cases))('%s', async ([name, runCase]) => {
      const command = commandOf(name, flagsOf());
      await runCase(command, worldOf());
      expect(command.runs).toBeGreaterThan(0);
    });
  }

  // The tests of `apps/cli` measure the help of every command, without a process for each.
  test.for(['', 'load', 'role grant'])('the help of "%s" fits the terminal', async (name) => {
    expect(tooWide(await commandOf(name).run('--help', new RegExp(`^Usage: flotilla ${name}`)))).toEqual([]);
  });

  test.for(groups.filter((name) => !covered.has(name)))('%s only lists its commands', async (name) => {
    await commandOf(name).run('', /^Usage: [\s\S]*^Commands:\n/m, 64);
  });

  testEach(dataCases, () => world);
  testEach(discoveryCases, () => world);
  testEach(coordinationCases, () => ({ space: 'own' }));
  describe('with --etcd at a node', () => {
    // Nothing listens at the scheduler's address, so a command that ignored --etcd would fail.
    testEach(
      coordinationCases,
      () => ({ space: 'node' }),
      () => ['--etcd', world.node, '--scheduler', unusedAddress],
    );
  });
  describe.skipIf(!isEtcdInstalled())('with --etcd at a real etcd', () => {
    testEach(
      coordinationCases,
      () => ({ space: 'etcd' }),
      () => ['--etcd', `${etcd?.endpoint}`],
    );
  });
  test('an etcd that does not answer is named', async () => {
    const shows = new RegExp(`^error: .*\\nis etcd running at ${unusedAddress}\\?\\n$`);
    await commandOf('config get').run(`colour --etcd ${unusedAddress} --timeout-ms 300`, shows, 69);
  });
  describe('with a cluster that writes an archive', () => {
    let archived: CommandCluster;
    beforeAll(async () => {
      archived = await CommandCluster.start(1);
    });
    afterAll(() => archived?.close());
    testEach(
      archiveCases,
      () => ({ archive: join(archived.directory, 'shelf') }),
      () => ['--scheduler', archived.schedulerAddress],
    );
  });
  testEach(accountCases, () => world);
  testEach(clusterCases, () => world);
});
