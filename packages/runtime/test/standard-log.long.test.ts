import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Duplex, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';

const script = fileURLToPath(new URL('./fixtures/flooding-process.mjs', import.meta.url));

function temporaryPath(): string {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-log-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return join(directory, 'log');
}

/** Starts the process with an output that nobody reads yet, and resolves when its event loop has turned after the flood. */
async function flood(kind: string, ...args: string[]) {
  const path = temporaryPath();
  if (kind === 'pipe') execFileSync('mkfifo', [path]);
  const reading = kind === 'pipe' ? openSync(path, constants.O_RDONLY | constants.O_NONBLOCK) : undefined;
  const output = kind === 'pipe' || kind === 'file' ? openSync(path, 'w') : 'pipe';
  const words = [process.execPath, script, ...args];
  // `script` gives the process a terminal, and stops reading that terminal once its own output is full.
  const [command, ...rest] =
    kind === 'terminal' ? ['script', '-qec', `exec "${words.join('" "')}"`, '/dev/null'] : words;
  const child = spawn(command!, rest, { stdio: ['pipe', output, 'inherit', 'pipe', 'pipe'] });
  onTestFinished(() => void child.kill('SIGKILL'));
  if (output !== 'pipe') closeSync(output);
  child.stdout?.pause();
  const exited = once(child, 'exit');
  const [dropped] = await once(child.stdio[3] as Readable, 'data');
  return {
    dropped: Number(dropped),
    exit: async () => {
      (child.stdio[4] as Duplex).write('exit\n');
      return (await exited)[0];
    },
    read: async () => {
      if (kind === 'file') return exited.then(() => readFileSync(path, 'utf8'));
      return text(child.stdout ?? new Socket({ fd: reading!, writable: false }));
    },
  };
}

describe.runIf(process.platform === 'linux')('a log that is flooded', () => {
  test.each([
    ['pipe', 'json', 'main'],
    ['socket', 'pretty', 'main'],
    ['terminal', 'pretty', 'main'],
    ['file', 'json', 'main'],
    ['pipe', 'json', 'worker'],
  ])('blocks nothing on a %s (%s, %s thread), and later tells how many lines it has dropped', async (kind, ...args) => {
    const { dropped, exit, read } = await flood(kind, ...args);
    expect(dropped).toBeGreaterThan(500);
    const [log, code] = await Promise.all([read(), exit()]);
    expect(code).toBe(7);
    let next = 0;
    for (const [, line, gap] of log.matchAll(/line (\d+) x{4000}|(\d+) log lines were dropped here/g)) {
      if (gap === undefined) expect(Number(line)).toBe(next++);
      else next += Number(gap);
    }
    expect(next).toBe(2_000);
    expect(log.trimEnd().split('\n').at(-1)).toContain('the last line');
  });

  test.each(['pipe', 'socket'])('does not keep the process from ending when nobody reads the %s', async (kind) => {
    const { exit } = await flood(kind, 'json', 'main');
    expect(await exit()).toBe(7);
  });
});

test('an exit writes its lines to a file after those that wait for the thread pool', () => {
  const path = temporaryPath();
  writeFileSync(path, 'of an earlier run\n');
  const output = openSync(path, 'a');
  onTestFinished(() => closeSync(output));
  execFileSync(process.execPath, [fileURLToPath(new URL('./fixtures/busy-pool-process.mjs', import.meta.url))], {
    env: { ...process.env, UV_THREADPOOL_SIZE: '1' },
    stdio: ['ignore', output, 'inherit'],
  });
  expect(readFileSync(path, 'utf8')).toBe('of an earlier run\nfirst\nsecond\n');
});
