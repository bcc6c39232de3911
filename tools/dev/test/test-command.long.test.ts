import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test, vi } from 'vitest';
import { seedOf } from '../src/commit-seed.mjs';
import { Checkout } from './checkout.ts';

const command = fileURLToPath(new URL('small-test.mjs', import.meta.url));

/** A committed checkout, and the name under which its check `chaos` begins. */
function newCheckout() {
  const checkout = new Checkout(command);
  return { checkout, chaos: `chaos ${seedOf(checkout.commit('one'))}` };
}

test('a failure of a certain check ends the run, and --certain runs no other', async () => {
  const { checkout } = newCheckout();
  checkout.write('.orders/lint', 'crash');
  const failed = await checkout.run('--thorough');
  // The build counts as one.
  expect(failed).toMatchObject({ code: 1, last: '1 passed, 1 failed' });
  expect(failed.output).toContain('A certain check has failed');
  expect(checkout.takeBegun()).toEqual(['lint']);

  checkout.write('.orders/lint', 'pass');
  expect(await checkout.run('--certain')).toMatchObject({ code: 0, last: '11 passed, 0 failed' });
  expect(checkout.takeBegun()).toEqual(['lint']);
});

test('a second run repeats only what has failed, and names what has passed only then', async () => {
  const { checkout, chaos } = newCheckout();
  checkout.write('.orders/unit', 'crash');
  expect(await checkout.run('--thorough')).toMatchObject({ code: 1, last: '21 passed, 1 failed' });
  expect(checkout.takeBegun()).toEqual([chaos, 'lint', 'unit']);

  checkout.write('.orders/unit', 'pass');
  const { code, output, last } = await checkout.run('--thorough');
  expect([code, last]).toEqual([0, '31 passed, 0 failed']);
  expect(checkout.takeBegun()).toEqual(['unit']);
  expect(output).toMatch(/== not run again.*\nlint +1 check +10 passed, 0 failed +in \d.*\nchaos /);
  expect(output).toContain('passed when it was repeated\nunit\n');
  expect((await checkout.run('--thorough')).output).toContain('passed when it was repeated\nunit\n');
});

test('a result holds for its tree and its tier, unless the options or a fresh clone say otherwise', async () => {
  const { checkout, chaos } = newCheckout();
  const begunBy = async (...args: string[]) => {
    expect((await checkout.run(...args)).code).toBe(0);
    return checkout.takeBegun();
  };
  const all = [chaos, 'lint', 'unit'];
  expect(await begunBy('--thorough')).toEqual(all);
  checkout.write('source', 'not even committed');
  expect(await begunBy('--thorough')).toEqual(all);
  expect(await begunBy('--thorough')).toEqual([]);
  expect(await begunBy('--thorough', '--only', 'unit')).toEqual(['unit']);
  for (const args of [['--thorough', '--all'], ['--soak'], [], []]) expect(await begunBy(...args)).toEqual(all);
  rmSync(join(checkout.root, '.reports'), { recursive: true });
  expect(await begunBy('--thorough')).toEqual(all);
});

test("a check plays the commit's seed, but keeps a seed that has failed until it passes", async () => {
  const { checkout, chaos } = newCheckout();
  checkout.write('.orders/chaos', 'crash');
  await checkout.run('--thorough');
  checkout.takeBegun();
  checkout.write('.orders/chaos', 'pass');
  const next = `chaos ${seedOf(checkout.commit('two'))}`;
  expect((await checkout.run('--thorough')).output).not.toContain('when it was repeated');
  expect(checkout.takeBegun()).toEqual([chaos, 'lint', 'unit']);
  await checkout.run('--thorough', '--only', 'chaos');
  expect(checkout.takeBegun()).toEqual([next]);
});

test('neither a skipped check nor one in a changing checkout is taken for passed', async () => {
  const { checkout, chaos } = newCheckout();
  checkout.write('.orders/chaos', 'skip');
  checkout.write('.orders/unit', 'edit');
  const { code, output, last } = await checkout.run('--thorough');
  expect([code, last]).toEqual([0, '21 passed, 0 failed']);
  expect(output).toContain('source has changed during the run');
  checkout.takeBegun();
  checkout.write('source', 'one');
  await checkout.run('--thorough');
  expect(checkout.takeBegun()).toEqual([chaos, 'unit']);
  expect((await checkout.run('--thorough', '--only', 'chaos')).code).toBe(69);
});

test.skipIf(process.platform === 'win32')(
  'each run leaves its table of times, also when it is interrupted',
  async () => {
    const { checkout } = newCheckout();
    checkout.write('.orders/unit', 'wait');
    const { child, ended } = checkout.start(process.execPath, command, '--thorough');
    await vi.waitFor(() => expect(checkout.read('.orders/begun')).toContain('unit'), { timeout: 120_000 });
    child.kill('SIGTERM');
    const { code, output, last } = await ended;
    expect([code, last]).toEqual([130, '21 passed, 0 failed']);
    const line = /^0:\d\d:\d\d to 0:\d\d:\d\d +[\d.]+ s {2}quiet +10 passed, 0 failed +thorough:chaos$/m;
    expect(output).toMatch(line);
    expect(checkout.readRuns('times.txt')).toMatch(line);
    await checkout.run('--certain');
    expect(checkout.filesOfRuns('times.txt')).toHaveLength(2);
  },
);

test.for([
  [['--only', 'unti'], 'no step unti, but lint, unit, chaos'],
  [['--only', 'unit', 'a.test.ts'], 'a.test.ts is no file of the step unit'],
  [['--certain', '--soak'], 'choose one of'],
  [['--carry'], "Unknown option '--carry'"],
] as const)('%j is refused', async ([args, complaint]) => {
  expect(await newCheckout().checkout.run(...args)).toMatchObject({
    code: 64,
    last: expect.stringContaining(complaint),
  });
});
