// `npm run power-cut`. The process starts itself again in namespaces of its own, so that no mount and no process outlives it.

import { mkdtempSync, realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { commitSeed } from '../commit-seed.ts';
import { wholeNumber } from '../whole-number.ts';
import { runCommand, SystemCommandError } from '../world/command.ts';
import { isInside, runInside } from '../world/isolation.ts';
import { CutRig } from './cut-rig.ts';
import { playSeries, type Tally } from './cut-series.ts';
import type { Aim } from './disk-steps.ts';
import { sizes } from './load.ts';
import { LoopDisks } from './loop-disks.ts';
import { type SubjectName, subjectNames } from './subject.ts';

const usage = `usage: npm run power-cut -- [option ...]

Cuts the power of real ext4 file systems under open() and under three nodes, before and after every kind of sync, rename and log
switch that a run with many writes takes, and at random moments. After each cut the product has to start again and to have every
acknowledged write. The last line is "N passed, M failed". The command needs Linux, root, loop devices, mkfs.ext4 and gcc.

  --only WHAT           embedded or cluster (both)
  --size SIZE           small, with an eighth of the write buffer and the data, or full (both: small runs first, and then full ones
                        for the steps that the small ones have not met)
  --cuts N              the number of cuts in each series, 2 or more (as many as it takes to cut at every step)
  --seed S              chooses the order and the moments (the commit's seed, which is printed)
  --help                this text

Exit codes: 0 nothing was lost · 1 a cut failed · 64 invalid options · 69 this machine cannot cut power
`;

const launcher = ['unshare', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'] as const;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function refuse(exitCode: number, reason: string): never {
  process.stderr.write(`power-cut: ${reason}\n`);
  return process.exit(exitCode);
}

function readOptions() {
  const text = { type: 'string' } as const;
  try {
    const options = {
      only: text,
      cuts: text,
      size: text,
      seed: text,
      help: { type: 'boolean' },
    } as const;
    const { values } = parseArgs({ options });
    const names = subjectNames.filter((name) => values.only === undefined || name === values.only);
    if (names.length === 0) throw new Error(`--only must be ${subjectNames.join(' or ')}`);
    const chosenSizes = sizes.filter((size) => values.size === undefined || size === values.size);
    if (chosenSizes.length === 0) throw new Error(`--size must be ${sizes.join(' or ')}`);
    const seed = wholeNumber('--seed', values.seed, 0) ?? commitSeed;
    return {
      ...values,
      names,
      seed,
      chosenSizes,
      cuts: wholeNumber('--cuts', values.cuts, 2),
    };
  } catch (error) {
    return refuse(64, `${(error as Error).message} (--help lists the options)`);
  }
}

/** Runs a check of the machine, and ends the process when a command of the system fails in it. */
function need(what: string, check: () => void): void {
  try {
    check();
  } catch (error) {
    if (!(error instanceof SystemCommandError)) throw error;
    refuse(69, `this machine cannot ${what}: ${error.message}`);
  }
}

function startInside(): void {
  if (process.platform !== 'linux') refuse(69, 'this command needs Linux, because it stops ext4 file systems');
  if (process.getuid?.() !== 0) refuse(69, 'this command needs root, because it mounts file systems on loop devices');
  need('make namespaces', () => runCommand(...launcher, 'true'));
  const child = runInside(launcher);
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.send('stop', () => {}));
  child.once('close', (code) => process.exit(code ?? 70));
}

async function run({ chosenSizes, cuts, names, seed }: ReturnType<typeof readOptions>): Promise<void> {
  const scratch = new Set<string>();
  const makeDirectory = (): string => {
    const directory = realpathSync(mkdtempSync(join(tmpdir(), 'flotilla-power-cut-')));
    scratch.add(directory);
    return directory;
  };
  process.on('exit', () => {
    for (const directory of scratch) LoopDisks.removeAllIn(directory);
  });
  for (const event of ['SIGINT', 'SIGTERM', 'message', 'disconnect']) process.on(event, () => process.exit(130));
  need('cut the power of a file system', () => {
    const trial = new LoopDisks(makeDirectory(), 1);
    trial.format();
    trial.cutPower(false);
  });
  const { random } = createSystemRuntime({ logger: silentLogger, seed });
  const total: Tally = { passed: 0, failed: 0 };
  for (const name of names) {
    let metWhenSmall: readonly Aim[] = [];
    for (const size of chosenSizes) {
      say(`== ${titles[name]}, ${size} runs, seed ${seed}`);
      const directory = makeDirectory();
      const rig = await CutRig.create(name, size, directory);
      const { failed, met, passed } = await playSeries(rig, cuts, random.fork(`${name} ${size}`), say, metWhenSmall);
      metWhenSmall = met;
      total.passed += passed;
      total.failed += failed;
      if (failed === 0) continue;
      scratch.delete(directory);
      say(`logs and disk images are kept in ${directory}`);
      break;
    }
  }
  say(`${total.passed} passed, ${total.failed} failed`);
  process.exit(total.failed === 0 ? 0 : 1);
}

const titles: Readonly<Record<SubjectName, string>> = {
  embedded: 'power cuts under open()',
  cluster: 'power cuts under three nodes',
};

const options = readOptions();
if (options.help === true) process.stdout.write(usage);
else if (isInside()) await run(options);
else startInside();
