import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ProcessCluster } from '../../src/processes/process-cluster.ts';

/** A cluster whose only node runs the given text, and logs nothing. */
async function clusterOf(text: string) {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-ends-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const node = join(directory, 'node.cjs');
  await writeFile(node, text);
  return ProcessCluster.create({ programs: { node, scheduler: node }, nodes: 1, directory });
}

async function saidAtClose(cluster: ProcessCluster): Promise<string> {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  try {
    await cluster.close();
    return write.mock.calls.map(([text]) => text).join('');
  } finally {
    write.mockRestore();
  }
}

test.for([
  ['process.exit(0)', 'node-1 ended with the exit code 0'],
  ["process.kill(process.pid, 'SIGKILL')", 'node-1 ended by SIGKILL, which the test did not send'],
] as const)('a silent end by %s is told by a wait, and when the cluster closes', async ([text, told], { skip }) => {
  skip(process.platform === 'win32' && told.includes('SIG'), 'needs POSIX signals');
  const cluster = await clusterOf(text);
  const child = cluster.spawn(0);
  await expect(cluster.awaitReady(0)).rejects.toThrow(told);
  await expect(child.heard(/ready/)).rejects.toThrow(told);
  expect(await saidAtClose(cluster)).toContain(told);
});

test('a node that the test has killed is told apart, and needs no notice', async () => {
  const cluster = await clusterOf('setInterval(() => {}, 1_000)');
  await expect(cluster.checkRunning(0)).rejects.toThrow('it was never started');
  expect(cluster.spawn(0).describeState()).toBe('node-1 runs');
  await cluster.kill(0);
  await expect(cluster.checkRunning(0)).rejects.toThrow('node-1 ended by SIGKILL, which the test sent');
  expect(await saidAtClose(cluster)).toBe('');
});
