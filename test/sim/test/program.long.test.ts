import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { getPriority } from 'node:os';
import { fileURLToPath } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import { seedsInRounds } from '../src/exploration.ts';
import { plantedBugs } from './remembered-seeds.ts';

const root = new URL('../../../', import.meta.url);
const preloading = (file: string) => ({ NODE_OPTIONS: `--import ${new URL(file, import.meta.url)}` });
/** At its default priority, an exploration would hardly run beside the other tests. */
const explore = 'npm run explore -- --nice 1';

/**
 * Starts what `npm run SCRIPT -- …` starts. It does so without the build, which would replace modules under the other tests, and without
 * the journal, which would record the planted failures.
 */
function start(command: string, environment: Record<string, string> = {}) {
  const [, script = '', args = ''] = /^npm run (\S+) -- (.*)$/.exec(command) ?? [];
  const entry = `test/sim/dist/main.js${script === 'explore' ? ' explore' : ''}`;
  const options = { cwd: fileURLToPath(root), env: { ...process.env, ...environment } };
  const child = spawn(process.execPath, `${entry} ${args}`.split(' '), options);
  onTestFinished(() => void child.kill('SIGKILL'));
  let output = '';
  let errors = '';
  child.stdout.setEncoding('utf8').on('data', (text) => (output += text));
  child.stderr.setEncoding('utf8').on('data', (text) => (errors += text));
  const ended = once(child, 'close').then(([code]) => ({ code, output, errors }));
  const printed = async (pattern: RegExp): Promise<void> => {
    while (!pattern.test(output)) {
      const hasEnded = await Promise.race([once(child.stdout, 'data').then(() => false), ended.then(() => true)]);
      if (hasEnded) expect(`${output}${errors}`).toMatch(pattern);
    }
  };
  return { child, ended, printed };
}

/** The commands that the end of an exploration lists. */
function repeatCommands(output: string): string[] {
  return output.match(/(?<=^ {2})npm run sim .*$/gm) ?? [];
}

/** What was printed of the first failure: the plan, the end of the trace, the check, the hash of the trace and the command. */
function firstFailure(output: string): string | undefined {
  return /^seed \d+ failed: .*?replay with: [^\n]*/ms.exec(output)?.[0];
}

it('npm run sim plays a range of seeds on two threads, and says what they reached', async () => {
  const { code, output } = await start('npm run sim -- --profile swarm --from 21 --seeds 2 --jobs 2').ended;
  expect(output).toMatch(/^shortcut valueCache: \d+, in \d+ of 2 seeds$/m);
  expect(output).toMatch(/\n2 passed, 0 failed\n$/);
  expect(code).toBe(0);
});

describe('npm run explore', () => {
  it('plays a given number of seeds, as the release check asks', async () => {
    const { code, output } = await start('npm run explore -- --profile scenes --from 2 --seeds 2 --nice 0').ended;
    expect(output).toMatch(/\nseeds played: scenes 2\n2 passed, 0 failed\n$/);
    expect(code).toBe(0);
  });

  it('takes the profiles in turn until its time is over', () => {
    let left = 5;
    const tasks = [...seedsInRounds(['crash', 'life'], 7, () => --left > 0)];
    const expected = ['crash 7', 'life 7', 'crash 8', 'life 8', 'crash 9'];
    expect(tasks.map(({ profile, seed }) => `${profile} ${seed}`)).toEqual(expected);
  });

  it('explains its options, and refuses bad ones', async () => {
    const help = { code: 0, output: expect.stringMatching(/^usage: npm run explore .*--minutes N/s), errors: '' };
    expect(await start('npm run explore -- --help').ended).toEqual(help);
    const refusal = { code: 64, output: '', errors: expect.stringMatching(/^--minutes: must be .*\nusage: /) };
    expect(await start('npm run explore -- --minutes soon').ended).toEqual(refusal);
  });

  it('ends by itself, and plays the seed under way to its end', async () => {
    const { code, output } = await start(`${explore} --minutes 0.0001 --jobs 1 --profile scheduling,life --from 3`)
      .ended;
    expect(output).toMatch(/\nseeds played: scheduling 1, life 0\n1 passed, 0 failed\n$/);
    expect(code).toBe(0);
  });

  it('prints a command that repeats a failure with the same trace', async () => {
    const { id, profile, seed } = plantedBugs.find((bug) => bug.id === 'remove-before-adding')!;
    const withBug = { ...preloading('planted-bug.mjs'), FLOTILLA_PLANTED_BUG: id };
    const options = `--minutes 0.0001 --jobs 1 --profile ${profile} --from ${seed}`;
    const found = await start(`${explore} ${options}`, withBug).ended;
    expect(found).toMatchObject({ code: 1, output: expect.stringMatching(/\n0 passed, 1 failed\n$/) });
    expect(firstFailure(found.output)).toMatch(/^trace hash [0-9a-f]+;/m);

    const repeated = await start(repeatCommands(found.output)[0]!, withBug).ended;
    expect(repeated.code).toBe(1);
    expect(firstFailure(repeated.output)).toBe(firstFailure(found.output));
  });

  it.skipIf(process.platform === 'win32')('goes on after seeds that crash or hang, until Ctrl-C', async () => {
    const withBrokenSeeds = preloading('broken-seeds.mjs');
    const run = start(
      `${explore} --minutes 60 --jobs 1 --profile scheduling --from 1 --seed-seconds 1`,
      withBrokenSeeds,
    );
    await run.printed(/replay with: .*--seed 5 /);
    await run.printed(/^\d+:\d\d of 60:00: \d+ seeds, \d+ failed$/m);
    const pid = run.child.pid!;
    // The first threads are those that Node has started before the program could set a priority.
    const threads = process.platform === 'linux' ? readdirSync(`/proc/${pid}/task`).map(Number) : [pid];
    const oldest = threads.sort((left, right) => left - right).slice(0, 4);
    for (const id of oldest) expect(getPriority(id)).toBeGreaterThanOrEqual(1);
    run.child.kill('SIGINT');

    const { code, output } = await run.ended;
    expect(output.match(/(?<=^process: ).*$/gm)?.slice(0, 5)).toEqual([
      'the seed crashed: Error: a planted crash',
      'the seed waits for ever while simulated time stands still',
      'the seed does not end within 1 s',
      'the seed crashed: its thread exited with 7',
      'the seed does not end within 1 s',
    ]);
    const commands = repeatCommands(output);
    expect(output).toMatch(new RegExp(`\\ninterrupted after .*\\n0 passed, ${commands.length} failed\\n$`, 's'));
    expect(code).toBe(1);

    const endless = await start(commands[2]!, withBrokenSeeds).ended;
    expect(endless).toMatchObject({ code: 1, output: expect.stringContaining('the seed does not end within 1 s') });
  });
});
