import { flotillapb, schedulerpb } from '@flotilla/protocol';
import { SchedulerError } from '@flotilla/scheduler-client';
import { beforeEach, expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';

const { AddScheduler, PauseScheduler } = flotillapb.SchedulerChange;

let bench: CommandBench;
beforeEach(() => {
  bench = new CommandBench();
});

const operators = () => bench.cluster.memoryOperators;

test('schedulers are listed with what they did last', async () => {
  const results = ['3 s ago, region 4: hand leadership to peer 9'];
  operators().schedulers = [
    flotillapb.SchedulerInfo.create({ name: 'balance-leader', runCount: 1200, idleMs: 3000, results }),
    flotillapb.SchedulerInfo.create({ name: 'evict-leader 3', isPaused: true }),
  ];
  expect(await bench.run('scheduler', 'list')).toBe(0);
  expect(bench.terminal.output).toMatch(/balance-leader +│ active +│ 1,200 +│ 3 s ago +│ 3 s ago, region 4/);
  expect(bench.terminal.output).toMatch(/evict-leader 3 +│ paused +│ 0 +│ never/);
});

test('schedulers are added, for a store or a range, and paused; a refusal is told', async () => {
  expect(await bench.run('scheduler', 'add', 'evict-leader', '3')).toBe(0);
  expect(await bench.run('scheduler', 'pause', 'balance-region')).toBe(0);
  expect(await bench.run('scheduler', 'add', 'scatter-range', '--start', 'a', '--end', 'm')).toBe(0);
  expect(operators().changes).toEqual([
    { change: AddScheduler, type: 'evict-leader', storeId: 3 },
    { change: PauseScheduler, type: 'balance-region', storeId: 0 },
    {
      ...{ change: AddScheduler, type: 'scatter-range', storeId: 0 },
      ...{ startKey: Buffer.from('ra'), endKey: Buffer.from('rm') },
    },
  ]);
  operators().refusal = new SchedulerError('impossible', 'there is no store 9');
  expect(await bench.run('scheduler', 'add', 'evict-leader', '9')).toBe(73);
  expect(bench.terminal.errors).toContain('there is no store 9');
});

test('members are listed, and a lost one is removed', async () => {
  const member = (memberId: number, port: number) =>
    schedulerpb.Member.create({ memberId, clientUrls: [`http://127.0.0.1:${port}`] });
  operators().members = [
    flotillapb.MemberInfo.create({ member: member(1, 7410), isLeader: true, isVoter: true, isAlive: true }),
    flotillapb.MemberInfo.create({ member: member(5, 7420), isVoter: true, silentMs: 61_000, missingChanges: 1200 }),
  ];
  expect(await bench.run('scheduler', 'members')).toBe(0);
  expect(bench.terminal.output).toMatch(/1 +│ 127.0.0.1:7410 +│ leader +│ alive/);
  expect(bench.terminal.output).toMatch(/5 +│ 127.0.0.1:7420 +│ follower +│ silent for 61 s +│ 1,200/);
  expect(await bench.run('scheduler', 'members', 'remove', '5')).toBe(0);
  expect(operators().members).toHaveLength(1);
  operators().refusal = new SchedulerError('impossible', 'the scheduler has no member 9');
  expect(await bench.run('scheduler', 'members', 'remove', '9')).toBe(73);
});

test('a region and a scheduler are explained', async () => {
  operators().explanation = flotillapb.ExplainResponse.create({
    history: ['operator 7, done 12 s ago'],
    considerations: [{ by: 'replica-checker', decision: '', notes: ['store 4 is nearly full'] }],
  });
  expect(await bench.run('region', 'explain', '4')).toBe(0);
  expect(bench.terminal.output).toBe(
    'lately\n  operator 7, done 12 s ago\nreplica-checker\n  nothing to do\n  store 4 is nearly full\n',
  );
  expect(await bench.run('scheduler', 'explain', 'grant-leader', '2')).toBe(0);
  expect(operators().changes).toEqual([{ regionId: 4 }, { scheduler: 'grant-leader 2' }]);
});

test('settings are shown and changed, and tried without a change', async () => {
  const setting = { name: 'maxReplicas', value: '5', defaultValue: '3', description: 'replicas of each region' };
  operators().settings = [flotillapb.SettingInfo.create(setting)];
  expect(await bench.run('scheduler', 'settings')).toBe(0);
  expect(bench.terminal.output).toMatch(/maxReplicas +│ 5 +│ 3 +│ replicas of each region/);
  bench.clear();
  expect(await bench.run('scheduler', 'set', 'maxReplicas=5', 'rejectLeader=role=backup', '--dry-run')).toBe(0);
  expect(bench.terminal.output).toBe('region 4: add a replica\nchanges: 1\n');
  const settings = [
    { key: 'maxReplicas', value: '5' },
    { key: 'rejectLeader', value: 'role=backup' },
  ];
  expect(operators().changes).toEqual([{ settings, isDryRun: true }]);
  expect(await bench.run('scheduler', 'set', 'maxReplicas')).toBe(64);
});

test('operators are listed and ended', async () => {
  expect(await bench.run('operator', 'list')).toBe(0);
  expect(bench.terminal.output).toBe('nothing is under way\n');
  await operators().order(4, { type: flotillapb.OrderType.AddPeer });
  bench.clear();
  expect(await bench.run('operator', 'list')).toBe(0);
  expect(bench.terminal.output).toBe('region 4, operator 31: running: add the learner → promote\n');
  expect(await bench.run('operator', 'cancel', '31')).toBe(0);
  expect(operators().current?.status).toBe(schedulerpb.OperatorStatus.CANCEL);
  operators().current = undefined;
  expect(await bench.run('operator', 'cancel', '32')).toBe(73);
});

test('a comma belongs to the value of a label, with a warning where it looks like a second label', async () => {
  expect(await bench.run('store', 'set', '2', '--label', 'note=a,b')).toBe(0);
  expect(bench.terminal.errors).toBe('');
  expect(await bench.run('store', 'set', '2', '--label', 'note=a,b=c')).toBe(0);
  expect(bench.terminal.errors).toMatch(/^warning: .* write --label zone=north host=db1/);
  expect(operators().changes).toMatchObject([
    { labels: [{ key: 'note', value: 'a,b' }] },
    { labels: [{ key: 'note', value: 'a,b=c' }] },
  ]);
});

test('a store gets labels and weights', async () => {
  expect(await bench.run('store', 'set', '2', '--label', 'zone=north', 'host=', '--leader-weight', '2')).toBe(0);
  const labels = [
    { key: 'zone', value: 'north' },
    { key: 'host', value: '' },
  ];
  expect(operators().changes).toEqual([{ storeId: 2, labels, leaderWeight: 2, regionWeight: 0, namespace: '' }]);
  expect(await bench.run('store', 'set', '2')).toBe(64);
  expect(await bench.run('store', 'set', '2', '--leader-weight', '0')).toBe(64);
});
