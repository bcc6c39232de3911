import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { programs } from '../src/programs.ts';

interface StartedNode {
  readonly node: ProcessUnderTest;
  /** Its own; gone with the test. */
  readonly directory: string;
  /** Whether it serves. */
  answers(): Promise<boolean>;
  /** Starts the next process on its directory. */
  startAgain(): ProcessUnderTest;
}

/** Starts a node whose output comes here, or goes to a file of its directory. */
async function startNode(logName?: string): Promise<StartedNode> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-e2e-'));
  const [listen, http, scheduler] = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const args = [
    programs.node,
    ...['--data-dir', join(directory, 'data'), '--log-format', 'json'],
    ...['--listen', listen!, '--http', http!, '--scheduler-listen', scheduler!],
  ];
  const logPath = logName === undefined ? undefined : join(directory, logName);
  const nodes: ProcessUnderTest[] = [];
  const start = (): ProcessUnderTest =>
    nodes[nodes.push(new ProcessUnderTest('flotilla-node', args, { logPath })) - 1]!;
  onTestFinished(async () => {
    for (const node of nodes) await node.stop('SIGKILL');
    await rm(directory, { recursive: true, force: true });
  });
  return {
    node: start(),
    directory,
    answers: async () => (await fetch(`http://${http}/readyz`)).ok,
    startAgain: start,
  };
}

test('a terminal that goes away ends the node cleanly', async () => {
  const { node } = await startNode();
  await node.heard(/the node is ready/);
  const { code, output } = await node.stop('SIGHUP');
  expect(code).toBe(0);
  expect(output.toString()).toContain('"stopped"');
});

test.skipIf(process.platform === 'win32')(
  'a node whose output goes to files, as under nohup, outlives its terminal',
  async () => {
    const { node, answers, directory } = await startNode('nohup.out');
    await waitUntil('the node', answers);
    const log = (): Promise<string> => readFile(join(directory, 'nohup.out'), 'utf8');
    const before = await log();
    process.kill(node.pid, 'SIGHUP');
    // A node that took it for a request would be ready no more, and say so.
    for (let look = 0; look < 10; look += 1) expect(await answers()).toBe(true);
    expect(await node.stop('SIGTERM')).toMatchObject({ code: 0, signal: null });
    const after = (await log()).slice(before.length);
    expect(after).toContain('SIGTERM');
    expect(after).not.toContain('SIGHUP');
  },
);

test('a crash ends the node at once: it is no request to stop, and a handler of it would run for ever', async () => {
  const { node, startAgain } = await startNode();
  await node.heard(/the node is ready/);
  const { code, signal, output } = await node.stop('SIGSEGV');
  expect({ code, signal }).toEqual({ code: null, signal: 'SIGSEGV' });
  expect(output.toString()).not.toContain('"stopping');
  expect(output.toString()).not.toContain('did not shut down');
  const next = startAgain();
  await next.heard(/the node is ready/);
  expect(next.output).toMatch(new RegExp(`"lastProcess":"[^"]*:${node.pid}".*did not shut down`));
});
