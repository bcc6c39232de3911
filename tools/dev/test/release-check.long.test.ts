import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test, vi } from 'vitest';
import { listProcesses } from '../src/release-check/processes.mjs';
import { Checkout } from './checkout.ts';

const command = fileURLToPath(new URL('small-release-check.mjs', import.meta.url));
const patience = { timeout: 120_000, interval: 50 };

describe.skipIf(process.platform === 'win32')('the release check', () => {
  test.each([
    ['SIGINT', process.execPath, [command]],
    ['SIGKILL', process.execPath, [command]],
    ['SIGKILL', 'npm', ['run', 'release-check', '--']],
  ] as const)('leaves no process after %s to %s, and then goes on', async (signal, program, args) => {
    const checkout = new Checkout(command);
    checkout.commit('one');
    checkout.write('.orders/second', 'hang');
    const { child, ended } = checkout.start(program, ...args, '--only', 'tests');
    const ids: number[] = await vi.waitFor(() => JSON.parse(checkout.read('.orders/processes')), patience);
    await vi.waitFor(() => expect(checkout.readRuns('results.ndjson')).toContain('"check":"first"'), patience);
    expect(await checkout.run()).toMatchObject({ code: 64, output: expect.stringContaining('runs in this checkout') });

    child.kill(signal);
    const end = await ended;
    if (signal === 'SIGINT') expect(end).toMatchObject({ code: 130, last: '1 passed, 0 failed' });
    await vi.waitFor(() => expect(listProcesses().filter(({ id }) => ids.includes(id))).toEqual([]), patience);
    appendFileSync(
      join(checkout.root, checkout.filesOfRuns('results.ndjson')[0]!),
      '\n{"part":"tests","check":"third"',
    );
    checkout.write('.orders/second', 'pass');
    checkout.takeBegun();
    expect(await checkout.run('--only', 'tests')).toMatchObject({ code: 0, last: '3 passed, 0 failed' });
    expect(checkout.takeBegun()).toEqual(['second', 'third']);
    expect(await checkout.run('--status')).toMatchObject({ code: 75, last: '3 passed, 0 failed' });
  });

  test('repeats only failures, with the same seed, and says that they had failed', async () => {
    const checkout = new Checkout(command);
    checkout.commit('one');
    checkout.write('.orders/storm', 'fail');
    checkout.write('.orders/third', 'crash');
    const failed = await checkout.run();
    const [, , seed] = checkout.takeBegun();
    expect(failed).toMatchObject({ code: 1, last: '2 passed, 2 failed' });
    expect(failed.output).toContain(`FAILED seeds:${seed}\n    it is wrong\n    repeat with: try ${seed}\n`);
    expect(failed.output).toContain('FAILED tests:third\n    the program has ended with 7\n');
    expect(checkout.readRuns('seeds.log')).toContain('it is wrong');

    for (const order of ['storm', 'third']) checkout.write(`.orders/${order}`, 'pass');
    const passed = await checkout.run();
    expect(passed).toMatchObject({ code: 0, last: '4 passed, 0 failed' });
    expect(passed.output).toContain(`when it was repeated\ntests:third\nseeds:${seed}\n`);
    expect(checkout.takeBegun()).toEqual([seed, 'third']);
  });

  test("plays an earlier candidate's seed when it is given one", async () => {
    const checkout = new Checkout(command);
    checkout.commit('one');
    const { output } = await checkout.run();
    const seed = /The seed is (\d+)\./.exec(output)?.[1] as string;
    const begun = checkout.takeBegun();
    expect(begun.join()).toContain(seed);
    checkout.write('mend', '');
    checkout.commit('two');
    expect(await checkout.run('--seed', seed)).toMatchObject({ code: 0, last: '4 passed, 0 failed' });
    expect(checkout.takeBegun()).toEqual(begun);
    expect((await checkout.run('--seed', '1')).code).toBe(64);
  });

  test('counts a part that the machine cannot run as a failure', async () => {
    const checkout = new Checkout(command);
    checkout.commit('one');
    checkout.write('.orders/lacks-tests', '');
    const { code, output, last } = await checkout.run();
    expect([code, last]).toEqual([1, '1 passed, 1 failed']);
    expect(output).toContain('cannot run the part tests, which needs\n    a hammer: buy one');
  });

  test('records nothing of a checkout with changes', async () => {
    const checkout = new Checkout(command);
    checkout.commit('one');
    checkout.write('stray', '');
    expect(await checkout.run()).toMatchObject({ code: 64, last: '  ?? stray' });
    expect(checkout.takeBegun()).toEqual([]);

    checkout.commit('two');
    checkout.write('.orders/first', 'edit');
    const { code, output, last } = await checkout.run('--only', 'tests');
    expect([code, last]).toEqual([64, '0 passed, 0 failed']);
    expect(output).toContain('source has changed during the run');
  });

  test('takes no result of another tree, and says what it has taken of the same tree', async () => {
    const checkout = new Checkout(command);
    checkout.commit('one');
    await checkout.run('--only', 'tests');
    checkout.takeBegun();
    checkout.commit('two');
    expect(await checkout.run('--status', '--only', 'tests')).toMatchObject({ code: 75, last: '0 passed, 0 failed' });
    expect(await checkout.run('--only', 'tests')).toMatchObject({ code: 0, last: '3 passed, 0 failed' });
    expect(checkout.takeBegun()).toEqual(['first', 'second', 'third']);
    expect(checkout.readRuns('times.txt')).toMatch(/shared +3 passed, 0 failed +tests:first and 2 more$/m);

    const { output } = await checkout.run('--only', 'tests');
    expect(checkout.takeBegun()).toEqual([]);
    expect(output).toMatch(/^tests .* 3 from earlier runs on the same tree$/m);
  });
});
