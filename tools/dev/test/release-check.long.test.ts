import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { listProcesses } from '../src/release-check/processes.mjs';

const command = fileURLToPath(new URL('small-release-check.mjs', import.meta.url));
const patience = { timeout: 120_000, interval: 50 };

/** A repository in which the small release check runs. */
class Checkout {
  readonly root = mkdtempSync(join(tmpdir(), 'flotilla-check-'));

  constructor() {
    onTestFinished(() => rmSync(this.root, { recursive: true, force: true, maxRetries: 5 }));
    mkdirSync(join(this.root, '.orders'));
    this.write('.gitignore', '.orders\n.release-check\n');
    this.write('package.json', JSON.stringify({ scripts: { 'release-check': `node "${command}"` } }));
    this.#git('init', '--quiet');
  }

  write(file: string, text: string): void {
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
    return this.start(process.execPath, command, ...args).ended;
  }

  #git(...args: string[]): string {
    return execFileSync('git', args, { cwd: this.root, encoding: 'utf8' });
  }
}

describe.skipIf(process.platform === 'win32')('the release check', () => {
  test.each([
    ['SIGINT', process.execPath, [command]],
    ['SIGKILL', process.execPath, [command]],
    ['SIGKILL', 'npm', ['run', 'release-check', '--']],
  ] as const)('leaves no process after %s to %s, and then goes on', async (signal, program, args) => {
    const checkout = new Checkout();
    const journal = `.release-check/${checkout.commit('one')}/journal.ndjson`;
    checkout.write('.orders/second', 'hang');
    const { child, ended } = checkout.start(program, ...args, '--only', 'tests');
    const ids: number[] = await vi.waitFor(() => JSON.parse(checkout.read('.orders/processes')), patience);
    await vi.waitFor(() => expect(checkout.read(journal)).toContain('"check":"first"'), patience);
    expect(await checkout.run()).toMatchObject({ code: 64, output: expect.stringContaining('runs in this checkout') });

    child.kill(signal);
    const end = await ended;
    if (signal === 'SIGINT') expect(end).toMatchObject({ code: 130, last: '1 passed, 0 failed' });
    await vi.waitFor(() => expect(listProcesses().filter(({ id }) => ids.includes(id))).toEqual([]), patience);
    appendFileSync(join(checkout.root, journal), '\n{"type":"result","part":"tests","check":"third"');
    checkout.write('.orders/second', 'pass');
    checkout.takeBegun();
    expect(await checkout.run('--only', 'tests')).toMatchObject({ code: 0, last: '3 passed, 0 failed' });
    expect(checkout.takeBegun()).toEqual(['second', 'third']);
    expect(await checkout.run('--status')).toMatchObject({ code: 75, last: '3 passed, 0 failed' });
  });

  test('repeats only failures, with the same seed, and says that they had failed', async () => {
    const checkout = new Checkout();
    const commit = checkout.commit('one');
    checkout.write('.orders/storm', 'fail');
    checkout.write('.orders/third', 'crash');
    const failed = await checkout.run();
    const [, , seed] = checkout.takeBegun();
    expect(failed).toMatchObject({ code: 1, last: '2 passed, 2 failed' });
    expect(failed.output).toContain(`FAILED seeds:${seed}\n    it is wrong\n    repeat with: try ${seed}\n`);
    expect(failed.output).toContain('FAILED tests:third\n    the program has ended with 7\n');
    expect(checkout.read(`.release-check/${commit}/seeds.log`)).toContain('it is wrong');

    for (const order of ['storm', 'third']) checkout.write(`.orders/${order}`, 'pass');
    const passed = await checkout.run();
    expect(passed).toMatchObject({ code: 0, last: '4 passed, 0 failed' });
    expect(passed.output).toContain(`when it was repeated\ntests:third\nseeds:${seed}\n`);
    expect(checkout.takeBegun()).toEqual([seed, 'third']);
  });

  test('counts a part that the machine cannot run as a failure', async () => {
    const checkout = new Checkout();
    checkout.commit('one');
    checkout.write('.orders/lacks-tests', '');
    const { code, output, last } = await checkout.run();
    expect([code, last]).toEqual([1, '1 passed, 1 failed']);
    expect(output).toContain('cannot run the part tests, which needs\n    a hammer: buy one');
  });

  test('records nothing of a checkout with changes', async () => {
    const checkout = new Checkout();
    checkout.commit('one');
    checkout.write('stray', '');
    expect(await checkout.run()).toMatchObject({ code: 64, last: '  ?? stray' });
    expect(checkout.takeBegun()).toEqual([]);

    checkout.commit('two');
    checkout.write('.orders/first', 'edit');
    const { code, output, last } = await checkout.run('--only', 'tests');
    expect([code, last]).toEqual([64, '0 passed, 0 failed']);
    expect(output).toContain('The checkout has changed during the run');
  });

  test('carries over only what is named and has passed, and says where it ran', async () => {
    const checkout = new Checkout();
    const one = checkout.commit('one');
    checkout.write('.orders/third', 'fail');
    await checkout.run();
    const [, , seed] = checkout.takeBegun();
    const two = checkout.commit('two');
    checkout.write('.orders/third', 'pass');
    expect(await checkout.run('--status')).toMatchObject({ code: 75, last: '0 passed, 0 failed' });
    expect(await checkout.run('--carry', one)).toMatchObject({
      code: 64,
      last: expect.stringContaining('needs --only'),
    });
    expect((await checkout.run('--carry', one, '--only', 'tests', '--except', 'tests:frist')).code).toBe(64);

    const carried = await checkout.run('--carry', one, '--only', 'tests,seeds', '--except', 'tests:first');
    expect(carried.output).toMatch(/Carried 2 results over .*\n {4}source\n/);
    const { code, output, last } = await checkout.run();
    expect([code, last]).toEqual([0, '4 passed, 0 failed']);
    expect(checkout.takeBegun()).toEqual(['first', 'third']);
    expect(output).toMatch(new RegExp(`^tests .* 2 on ${two.slice(0, 8)}, 1 on ${one.slice(0, 8)}$`, 'm'));

    checkout.commit('three');
    expect((await checkout.run('--carry', two, '--only', 'seeds')).output).toContain(` 1 on ${one.slice(0, 8)}\n`);

    checkout.commit('four');
    checkout.write('.orders/storm', 'fail');
    await checkout.run('--only', 'seeds');
    expect(checkout.takeBegun()).not.toContain(seed);
    const hiding = await checkout.run('--carry', one, '--only', 'seeds');
    expect(hiding).toMatchObject({ code: 64, last: expect.stringContaining('other seeds would hide that') });
  });
});
