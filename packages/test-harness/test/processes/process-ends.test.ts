import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ProcessCluster } from '../../src/processes/process-cluster.ts';
import { ProcessUnderTest } from '../../src/processes/process-under-test.ts';

/** A cluster whose only node runs the given text, and logs nothing. */
async function clusterOf(text: string) {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-ends-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const node = join(directory, 'node.cjs');
  await writeFile(node, text);
  return ProcessCluster.create({ programs: { node, scheduler: node }, nodes: 1, directory });
}

/** The folder that a report names, which is removed after the test. */
function keptFolderOf(report: string): string | undefined {
  const folder = /are kept in (.+?), with/.exec(report)?.[1];
  if (folder !== undefined) onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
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
  expect(keptFolderOf(child.describeState()) !== undefined).toBe(told.includes('SIG'));
});

test('a node that the test has killed is told apart, and needs no notice', async () => {
  const cluster = await clusterOf('setInterval(() => {}, 1_000)');
  await expect(cluster.checkRunning(0)).rejects.toThrow('it was never started');
  expect(cluster.spawn(0).describeState()).toBe('node-1 runs');
  await cluster.kill(0);
  await expect(cluster.checkRunning(0)).rejects.toThrow('node-1 ended by SIGKILL, which the test sent');
  expect(await saidAtClose(cluster)).toBe('');
});

/** Whether this machine writes a core dump into the working directory of a process that is allowed one. */
const dumpsCore =
  process.platform === 'linux' &&
  readFileSync('/proc/sys/kernel/core_pattern', 'utf8').trim() === 'core' &&
  spawnSync('prlimit', ['--core=unlimited:', 'true']).status === 0;

/** A process that writes into its data directory and its log, and then runs `text`. A shell's core dump is small. */
async function shellOf(text: string) {
  const cwd = await mkdtemp(join(tmpdir(), 'flotilla-ends-'));
  onTestFinished(() => rm(cwd, { recursive: true, force: true }));
  const script = `mkdir data; echo stored > data/file; echo logged; until [ -e go ]; do :; done; ${text}`;
  const options = { command: '/bin/sh', cwd, logPath: join(cwd, 'log'), environment: { PATH: '/usr/bin:/bin' } };
  const child = new ProcessUnderTest('shell', ['-c', script, 'sh', '--data-dir', 'data'], options);
  await vi.waitUntil(() => readFileSync(options.logPath, 'utf8') !== '', { timeout: 60_000 });
  return { child, cwd };
}

test.skipIf(!dumpsCore)('a crash leaves its core dump, data and log in a folder that is named at once', async () => {
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const { child, cwd } = await shellOf('kill -SEGV $$');
  await writeFile(join(cwd, 'go'), '');
  await child.ended;
  expect(existsSync(join(cwd, 'core'))).toBe(false);
  await rm(cwd, { recursive: true });
  const folder = keptFolderOf(String(write.mock.calls[0]?.[0])) ?? '';
  expect(child.describeState()).toContain(`did not send; the files of shell are kept in ${folder}, with its core dump`);
  const read = (path: string): string => readFileSync(join(folder, path), 'latin1');
  expect([read('1-data/file'), read('2-log'), read('core').slice(1, 4)]).toEqual(['stored\n', 'logged\n', 'ELF']);
});

test.skipIf(!dumpsCore)('a signal that the test sends leaves no core dump', async () => {
  const { child, cwd } = await shellOf('');
  await child.stop('SIGSEGV');
  expect(child.describeState()).toBe('shell ended by SIGSEGV, which the test sent');
  expect((await readdir(cwd)).sort()).toEqual(['data', 'log']);
});
