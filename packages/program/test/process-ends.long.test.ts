import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test, vi } from 'vitest';

const cwd = fileURLToPath(new URL('..', import.meta.url));

function programOf({ before = '', after = '', stop = '' } = {}): string {
  return `
    import { stopOnRequest } from '@flotilla/program';
    import { logStopRequest, ProgramOutput } from '@flotilla/program';
    ${before}
    const output = new ProgramOutput(process, { logLevel: 'info', logFormat: 'json' });
    stopOnRequest(process, {
      timeoutMs: 20_000, stopsWhenIdle: false, output, onSecondSignal() {}, onSecondError() {}, onTimeout() {},
      stop: async (request) => { logStopRequest(output.logger, 'stopping', request); ${stop} },
    });
    setInterval(() => {}, 1_000);
    output.logger.info('ready', { pid: process.pid });
    ${after}`;
}

function temporaryPath(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-ends-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return join(directory, 'log');
}

/** Starts a program that logs to a file. `underNpm` puts a shell between, as npm does. */
async function start(program: string, { underNpm = false } = {}) {
  const path = temporaryPath();
  const log = openSync(path, 'w');
  const words = [process.execPath, '--input-type=module', '-e', program];
  const [command, ...args] = underNpm ? ['sh', '-c', '"$@"; true', 'sh', ...words] : words;
  const env = underNpm ? { PATH: process.env['PATH'], npm_lifecycle_event: 'npx' } : {};
  const child = spawn(command!, args, {
    cwd,
    env,
    detached: true,
    stdio: ['ignore', log, log, underNpm ? 'ignore' : 'ipc'],
  });
  closeSync(log);
  const ended = once(child, 'exit').then(([code, signal]) => code ?? signal);
  const lines = () =>
    readFileSync(path, 'utf8')
      .split('\n')
      .filter(Boolean)
      .map((line) => JSON.parse(line));
  const heard = (pattern: RegExp) =>
    vi.waitUntil(() => lines().find(({ msg }) => pattern.test(msg)), { timeout: 20_000, interval: 20 });
  const { pid } = await heard(/ready/);
  onTestFinished(() => {
    try {
      process.kill(pid, 'SIGKILL');
    } catch {}
  });
  return { child, ended, heard, lines, pid };
}

describe.skipIf(process.platform === 'win32')('the log tells why a process ends', () => {
  test.each(['SIGUSR2', 'SIGQUIT', 'SIGALRM'] as const)('%s, which still ends it at once', async (signal) => {
    const { child, ended, lines } = await start(programOf());
    child.kill(signal);
    expect(await ended).toBe(signal);
    expect(lines().slice(1)).toMatchObject([{ level: 60, signal }]);
  });

  test('a signal that another listener has given a meaning ends nothing', async () => {
    const { child, ended, heard } = await start(
      programOf({ after: "process.on('SIGUSR2', () => output.logger.info('heard'))" }),
    );
    child.kill('SIGUSR2');
    await heard(/heard/);
    child.kill('SIGTERM');
    expect(await ended).toBe(0);
  });

  test('a channel that closes', async () => {
    const { child, ended, lines } = await start(programOf());
    child.disconnect();
    expect(await ended).toBe(0);
    expect(lines().at(-1).msg).toMatch(/stopping, because the IPC channel/);
  });

  test('a stop that throws', async () => {
    const { child, ended, lines } = await start(programOf({ stop: "throw new Error('cannot close')" }));
    child.kill('SIGTERM');
    expect(await ended).toBe(1);
    expect(lines().at(-1)).toMatchObject({ msg: 'the shutdown failed', error: { message: 'cannot close' } });
  });

  test('an exit that nobody has asked for, after a warning of Node', async () => {
    const after = "process.emitWarning('take care'); setTimeout(() => process.exit(9), 10)";
    const { ended, lines } = await start(programOf({ after }));
    expect(await ended).toBe(9);
    expect(lines().slice(1)).toMatchObject([{ msg: 'take care' }, { level: 60, exitCode: 9 }]);
  });

  test('the end of the shell that npm has started', async () => {
    const { child, heard } = await start(programOf(), { underNpm: true });
    child.kill('SIGTERM');
    await heard(/stopping, because npm or its shell/);
  });
});

test.skipIf(process.platform === 'win32')('under nohup, a hangup that ends npm is no request to stop', async () => {
  const after = `const { ppid } = process;
    setInterval(() => process.ppid !== ppid && setTimeout(() => output.logger.info('goes on'), 1_000), 100);`;
  const { child, ended, heard, lines, pid } = await start(programOf({ after }), { underNpm: true });
  process.kill(-child.pid!, 'SIGHUP');
  expect(await ended).toBe('SIGHUP');
  expect(await heard(/goes on|stopping/)).toMatchObject({ msg: 'goes on' });
  process.kill(pid, 'SIGTERM');
  await heard(/stopping/);
  expect(lines().filter(({ signal }) => signal !== undefined)).toMatchObject([{ signal: 'SIGTERM' }]);
});

test.runIf(process.platform === 'linux')(
  'a write of the log that hangs, as on a disk, blocks neither the process nor its end',
  async () => {
    // A full socket in blocking mode, and without Node's handle for it, is written as a file is. Nobody reads this one.
    const before = 'process.stdout._handle.setBlocking(true); process.stdout._handle.setBlocking = undefined;';
    const after = "output.logger.info('x'.repeat(3_000_000)); setTimeout(() => process.send('alive'), 50);";
    const args = ['--input-type=module', '-e', programOf({ before, after })];
    const child = spawn(process.execPath, args, { cwd, env: {}, stdio: ['ignore', 'pipe', 'inherit', 'ipc'] });
    onTestFinished(() => void child.kill('SIGKILL'));
    await once(child, 'message');
    child.kill('SIGTERM');
    expect(await once(child, 'exit')).toEqual([null, 'SIGKILL']);
  },
);
