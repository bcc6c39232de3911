import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { runsFolder } from '../src/checks/journal.mjs';

/** A repository in which a command runs the parts of `small-parts.mjs`. */
export class Checkout {
  readonly root = mkdtempSync(join(tmpdir(), 'flotilla-check-'));
  readonly #command: string;

  constructor(command = '') {
    this.#command = command;
    onTestFinished(() => rmSync(this.root, { recursive: true, force: true, maxRetries: 5 }));
    this.write('.orders/begun', '');
    this.write('.gitignore', '.orders\n.reports\ndist\n');
    this.write('package.json', JSON.stringify({ scripts: { 'release-check': `node "${command}"` } }));
    this.#git('init', '--quiet');
  }

  write(file: string, text: string): void {
    mkdirSync(dirname(join(this.root, file)), { recursive: true });
    writeFileSync(join(this.root, file), text);
  }

  read(file: string): string {
    return existsSync(join(this.root, file)) ? readFileSync(join(this.root, file), 'utf8') : '';
  }

  /** Commits a change, and returns the commit. */
  commit(text: string): string {
    this.write('source', text);
    this.#git('add', '.');
    const settings = ['user.name=test', 'user.email=test@example.invalid', 'commit.gpgsign=false'];
    this.#git(...settings.flatMap((setting) => ['-c', setting]), 'commit', '--quiet', '--message', text);
    return this.#git('rev-parse', 'HEAD').trim();
  }

  /** The paths of a file of each run that has one, the oldest first. */
  filesOfRuns(name: string): string[] {
    const runs = existsSync(join(this.root, runsFolder)) ? readdirSync(join(this.root, runsFolder)) : [];
    return runs
      .sort()
      .map((run) => `${runsFolder}/${run}/${name}`)
      .filter((file) => existsSync(join(this.root, file)));
  }

  /** What all runs have written to a file of that name. */
  readRuns(name: string): string {
    return this.filesOfRuns(name)
      .map((file) => this.read(file))
      .join('\n');
  }

  /** The checks that have begun since the last call. */
  takeBegun(): string[] {
    const begun = this.read('.orders/begun').split('\n').filter(Boolean);
    this.write('.orders/begun', '');
    return begun.sort();
  }

  start(program: string, ...args: string[]) {
    const child = spawn(program, args, { cwd: this.root });
    onTestFinished(() => void child.kill('SIGKILL'));
    let output = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
    const ended = once(child, 'close').then(([code]) => ({ code, output, last: output.trimEnd().split('\n').at(-1) }));
    return { child, ended };
  }

  run(...args: string[]) {
    return this.start(process.execPath, this.#command, ...args).ended;
  }

  #git(...args: string[]): string {
    return execFileSync('git', args, { cwd: this.root, encoding: 'utf8' });
  }
}
