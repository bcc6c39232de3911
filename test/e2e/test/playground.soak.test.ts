import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreeBase, type ProcessEnd, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { awaitFirstRegions } from '../src/first-regions.ts';
import { programs } from '../src/programs.ts';

let directory: string;
let base: number;
let playground: ProcessUnderTest;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-playground-'));
  base = await findFreeBase([0, 1, 10, 11, 20, 21, 30, 31]);
  const options = ['--data-dir', directory, '--base-port', String(base)];
  playground = new ProcessUnderTest('flotilla playground', [programs.flotilla, 'playground', ...options]);
});
afterEach(async () => {
  const children = childrenOf(playground);
  await playground.stop('SIGKILL');
  // A killed playground cannot end its children; they see it go and end by themselves.
  await waitUntil('the children to end', () => children.every((pid) => !isRunning(pid)));
  await rm(directory, { recursive: true, force: true });
});

/** The process ids that the playground shows once it is ready. */
function childrenOf({ errors }: ProcessUnderTest): number[] {
  return [...errors.matchAll(/pid (\d+)/g)].map(([, pid]) => Number(pid));
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

function flotilla(...args: readonly string[]): Promise<ProcessEnd> {
  return new ProcessUnderTest('flotilla', [programs.flotilla, '--scheduler', `127.0.0.1:${base}`, ...args]).ended;
}

test('runs a cluster, starts a killed node again, and leaves nothing behind', async () => {
  await playground.heard(/Ctrl-C stops it all/);
  expect(playground.errors).toContain(`npx flotilla --scheduler 127.0.0.1:${base} put hello world`);
  const [first, ...others] = childrenOf(playground);
  expect(others).toHaveLength(2);
  expect((await flotilla('put', 'hello', 'world')).code).toBe(0);
  await waitUntil('three members of the scheduler', async () => {
    const { members } = JSON.parse((await flotilla('scheduler', 'members', '--json')).output.toString());
    return members.length === 3 && members.every(({ role }: { readonly role: string }) => role !== 'learner');
  });
  await awaitFirstRegions(flotilla, 3);
  expect((await flotilla('scheduler', 'settings')).output.toString()).toMatch(/lowSpaceRatio\W+0\.99/);

  process.kill(first!, 'SIGKILL');
  await playground.heard(/node-1 was ended by SIGKILL; starting it again in 0.5 s/);
  await playground.heard(/node-1 is ready again/);
  expect((await flotilla('get', 'hello')).output.toString()).toBe('world');

  await harmByConsole();

  const { code, errors } = await playground.stop('SIGINT');
  expect(code).toBe(0);
  expect(errors).toContain('everything has stopped; the data stays');
  expect(others.filter((pid) => isRunning(pid!))).toEqual([]);
});

/** Cuts a node off, pauses and kills it from the console of another, and brings it back each time. */
async function harmByConsole(): Promise<void> {
  const console = `http://127.0.0.1:${base + 11}`;
  const order = async (action: string): Promise<number> => {
    const headers = { 'content-type': 'application/json', 'x-flotilla-console': '1' };
    const body = JSON.stringify({ node: 'node-2', action });
    return (await fetch(`${console}/api/playground`, { method: 'POST', headers, body })).status;
  };
  const isSeenAs = (state: string) => async (): Promise<boolean> => {
    const { stores } = (await (await fetch(`${console}/api/glance`)).json()) as {
      readonly stores: readonly { readonly address: string; readonly state: string }[];
    };
    return stores.some((store) => store.address.endsWith(`:${base + 20}`) && store.state === state);
  };
  for (const [harm, cure] of [
    ['cutOff', 'rejoin'],
    ['pause', 'resume'],
    ['kill', 'start'],
  ] as const) {
    expect(await order(harm)).toBe(200);
    await waitUntil(`the store to be silent after ${harm}`, isSeenAs('silent'));
    expect(await order(harm)).toBe(409);
    expect(await order(cure)).toBe(200);
    await waitUntil(`the store to be back after ${cure}`, isSeenAs('up'));
  }
}

test('does not start where another one runs, or on a directory whose cluster has other ports', async () => {
  await playground.heard(/Ctrl-C stops it all/);
  const second = new ProcessUnderTest('flotilla playground', [
    programs.flotilla,
    'playground',
    ...['--data-dir', join(directory, 'second'), '--base-port', String(base)],
  ]);
  const { code, errors } = await second.ended;
  expect(code).toBe(72);
  expect(errors).toContain(`in use on this machine: port ${base}, ${base + 10}, ${base + 11}`);
  const args = [programs.flotilla, 'playground', '--data-dir', directory, '--base-port', String(base + 1)];
  const moved = await new ProcessUnderTest('flotilla playground', args).ended;
  expect(moved.code).toBe(64);
  expect(moved.errors).toContain(`start it with --base-port ${base}, or`);
  expect(childrenOf(playground).every(isRunning)).toBe(true);
});
