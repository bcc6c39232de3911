import { createMemoryLogger, SimulatedWorld } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { NodeSurvey, type OwnState, type Rival } from '../src/index.ts';

const list = ['a:1', 'b:1', 'c:1'];
const empty = { clusterId: 0, memberId: 0, isEmpty: true, givenUpClusterIds: [], addresses: [], isSettled: false };

/** Nodes that answer each other at once, unless an address has a delay. */
function network() {
  const world = new SimulatedWorld(1);
  const surveys = new Map<string, NodeSurvey>();
  const delaysMs = new Map<string, number>();
  function add(address: string, ownState: Partial<OwnState> = {}, join = list, process = address) {
    const logger = createMemoryLogger();
    const runtime = { ...world.createRuntime(address, logger), random: world.random.fork(process) };
    const heard: { way?: unknown; givenUpBy?: string; rival?: Rival } = {};
    const survey = new NodeSurvey({
      ...{ address, join, runtime },
      ownState: () => ({ ...empty, isEmpty: ownState.clusterId === undefined, ...ownState }),
      ask: async (other, own) => {
        if (delaysMs.has(other)) await runtime.timers.sleep(delaysMs.get(other)!);
        const card = surveys.get(other)?.answer(own);
        return card === undefined ? { type: 'silent', reason: 'down' } : { type: 'card', card };
      },
      onGivenUp: (by) => Object.assign(heard, { givenUpBy: by }),
      onRival: (rival) => Object.assign(heard, { rival }),
    });
    surveys.set(address, survey);
    const keep = (way: unknown) => Object.assign(heard, { way });
    const choose = () => void survey.chooseCluster(new AbortController().signal).then(keep, keep);
    return { choose, heard, logger, runtime, survey };
  }
  return { add, delaysMs, surveys, world };
}

test('the first node of the list founds, and only once every other has said that it is empty', async () => {
  const { add, world } = network();
  const [first, second] = [add('a:1'), add('b:1')];
  for (const node of [first, second]) node.choose();
  await world.advance(60_000);
  expect([first.heard, second.heard]).toEqual([{}, {}]);
  expect(JSON.stringify(first.logger.lines)).toContain('c:1 does not answer');
  add('c:1');
  await world.advance(1_000);
  expect([first.heard, second.heard]).toEqual([{ way: 'found' }, {}]);
});

test('a first node that has lost its disk joins the others', async () => {
  const { add, world } = network();
  add('b:1', { clusterId: 7 });
  const first = add('a:1');
  first.choose();
  await world.advance(1_000);
  expect(first.heard.way).toEqual(['b:1']);
});

test('a node does not take another one with the same source of chance for itself', async () => {
  const { add, world } = network();
  add('a:1', { clusterId: 7 }, [], 'one process');
  const second = add('b:1', {}, ['a:1'], 'one process');
  second.choose();
  await world.advance(1_000);
  expect(second.heard.way).toEqual(['a:1']);
});

test('a list that spans two clusters is refused', async () => {
  const { add, world } = network();
  add('b:1', { clusterId: 7 });
  add('c:1', { clusterId: 8 });
  const first = add('a:1');
  first.choose();
  await world.advance(1_000);
  expect(first.heard.way).toMatchObject({ code: 'clusterIdMismatch' });
});

test('members at new addresses find each other through one common address', async () => {
  const { add } = network();
  const nodes = list.map((address, at) => add(address, { clusterId: 7, memberId: at + 1 }, ['a:1']));
  for (const { survey } of [...nodes, ...nodes]) await survey.round();
  expect([nodes[1]?.survey.metAt(3), nodes[2]?.survey.metAt(2)]).toEqual(['c:1', 'b:1']);
});

test('a node that was given up learns of that, whichever side asks', async () => {
  const { add } = network();
  const recovered = add('a:1', { clusterId: 8, givenUpClusterIds: [7] }, ['b:1']);
  const [asked, asking] = [add('b:1', { clusterId: 7 }), add('c:1', { clusterId: 7 })];
  await recovered.survey.round();
  await asking.survey.round();
  expect([asked.heard, asking.heard, recovered.heard]).toEqual([{ givenUpBy: 'a:1' }, { givenUpBy: 'a:1' }, {}]);
});

test('when two nodes of separate recoveries meet, all members of both clusters learn of it', async () => {
  const { add, world } = network();
  const clusterOf = (clusterId: number, addresses: string[]) =>
    addresses.map((address, at) => add(address, { clusterId, memberId: at + 1, givenUpClusterIds: [7] }, addresses));
  const nodes = [...clusterOf(8, ['a:1', 'a:2']), ...clusterOf(9, ['b:1', 'b:2'])];
  for (const { survey } of nodes) await survey.round();
  // A node without a member knows the origin of its cluster from the others alone.
  const between = add('a:3', { clusterId: 8 }, ['a:1', 'b:1']);
  await between.survey.round();
  await between.survey.round();
  await world.advance(1);
  expect([...nodes, between].map(({ heard }) => heard.rival?.clusterId)).toEqual([9, 9, 8, 8, 9]);
  expect(between.heard).toEqual({ rival: { address: 'b:1', clusterId: 9, originId: 7 } });
});

test('a cluster that was recovered twice has no rival in its former selves, nor in a stranger', async () => {
  const { add } = network();
  const latest = add('a:1', { clusterId: 9, givenUpClusterIds: [7, 8] }, ['b:1', 'c:1', 'd:1']);
  const others = [
    add('b:1', { clusterId: 8, givenUpClusterIds: [7] }, ['a:1']),
    add('c:1', { clusterId: 7 }, ['a:1']),
    add('d:1', { clusterId: 4, givenUpClusterIds: [3] }, ['a:1']),
  ];
  for (const { survey } of [latest, ...others]) await survey.round();
  expect([latest, ...others].map(({ heard }) => heard)).toEqual([{}, { givenUpBy: 'a:1' }, { givenUpBy: 'a:1' }, {}]);
});

test('a clock that differs is warned of once', async () => {
  const { add } = network();
  const first = add('a:1', { clusterId: 7 });
  add('b:1', { clusterId: 7 }).runtime.clock.jumpWall(90_000);
  add('c:1', { clusterId: 7 });
  await first.survey.round();
  await first.survey.round();
  expect(first.logger.lines).toHaveLength(1);
  expect(JSON.stringify(first.logger.lines)).toContain('b:1 is 90 s ahead of');
});

test('two nodes with different lists do not both found, although each is slow to recognise its own name', async () => {
  const { add, delaysMs, surveys, world } = network();
  const nodes = [add('x:1', {}, ['a:1', 'y:1']), add('y:1', {}, ['b:1', 'x:1'])];
  surveys.set('a:1', nodes[0]!.survey).set('b:1', nodes[1]!.survey);
  delaysMs.set('a:1', 900).set('b:1', 900);
  for (const node of nodes) node.choose();
  await world.advance(5_000);
  expect(nodes.filter(({ heard }) => heard.way === 'found').length).toBeLessThan(2);
});

test('a slow address has one question at a time, and delays no question to another address', async () => {
  const { add, delaysMs, world } = network();
  const answers = [add('b:1'), add('c:1')].map(({ survey }) => vi.spyOn(survey, 'answer'));
  delaysMs.set('b:1', 6_000);
  void add('a:1', { clusterId: 7 }).survey.follow(new AbortController().signal);
  await world.advance(10_100);
  expect(answers.map(({ mock }) => mock.calls.length)).toEqual([1, 20]);
});
