import { spawn } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { waitUntil } from '@flotilla/test-harness';
import { onTestFinished } from 'vitest';
import { installedPackage } from './installed-package.ts';

/** What a command has printed, standard output and errors together, and its exit code. */
export interface Typed {
  readonly output: string;
  readonly code: number;
}

/** Types a command, and waits for its end. */
export type PageShell = (command: string) => Promise<Typed>;

const endMark = /<exit code (\d+)>\n$/;
/** A command warns of a node that is still starting only if it runs long enough to notice, so no page can show the line. */
const slowNodeWarning = /^warn: an address (answers neither|does not answer) directly.*\n/gm;

/**
 * A bash in an empty directory of the installed project, with the installed commands in its path. `scripts` are further commands by
 * their names, which find the command that they hide as `$REAL`. Everything that the shell has started ends with the test.
 */
export async function openShell(scripts: Readonly<Record<string, string>> = {}): Promise<PageShell> {
  const project = installedPackage().directory;
  const directory = await mkdtemp(join(project, 'page-'));
  const bin = join(directory, 'bin');
  const path = [join(project, 'node_modules', '.bin'), join(process.execPath, '..'), process.env['PATH']].join(
    delimiter,
  );
  await mkdir(bin);
  for (const [name, script] of Object.entries(scripts)) {
    const text = `#!/bin/sh\nREAL=$(PATH='${path}' command -v ${name})\n${script}\n`;
    await writeFile(join(bin, name), text, { mode: 0o755 });
  }
  const env = { PATH: `${bin}${delimiter}${path}`, FLOTILLA_TIMEOUT_MS: '90000' };
  const shell = spawn('bash', [], { cwd: directory, env, detached: true, stdio: ['pipe', 'pipe', 'ignore'] });
  onTestFinished(async () => {
    process.kill(-shell.pid!, 'SIGKILL');
    await rm(directory, { recursive: true, force: true, maxRetries: 5 });
  });
  let output = '';
  shell.stdout.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  return async (command) => {
    output = '';
    shell.stdin.write(`{ ${command}\n} </dev/null 2>&1; echo "<exit code $?>"\n`);
    await waitUntil(`the end of: ${command}`, () => endMark.test(output), 180_000);
    return {
      output: output.replace(endMark, '').replace(slowNodeWarning, '').trim(),
      code: Number(endMark.exec(output)?.[1]),
    };
  };
}

/** Matches the output that a page shows, in which `...` stands for any text. */
export function patternOf(output: string): RegExp {
  const parts = output.trim().split(/\s*\.\.\.\s*/);
  return new RegExp(`^${parts.map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&')).join('[\\s\\S]*')}$`);
}
