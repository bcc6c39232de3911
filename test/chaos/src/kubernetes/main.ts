// `npm run soak:kubernetes`.

import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { createSeededRandom } from '@flotilla/runtime';
import { waitUntil } from '@flotilla/test-harness';
import { commitSeed } from '../commit-seed.ts';
import { wholeNumber } from '../whole-number.ts';
import { ControlPlane, components } from './control-plane.ts';
import { Ledger } from './ledger.ts';
import { Members } from './members.ts';
import { awaitRollout, beginRollout, prepareRollouts } from './rollout.ts';

const usage = `usage: npm run soak:kubernetes -- [option ...]

Runs Kubernetes' control plane on three nodes, rolls a deployment out again and again, and kills the leader during each rollout. During a last
rollout it restarts the nodes one after another. The last line is "N passed, M failed".

  --rounds N   the number of rollouts with a kill (5)
  --seed S     decides the moments of the kills (the commit's seed, which is printed)
  --bin PATH   the directory of ${components.join(', ')} (found on the PATH)
  --lease S    seconds of the components' leases; a busy machine needs more than Kubernetes' default (15)
  --help       this text

Exit codes: 0 everything held · 1 something failed · 64 invalid options, or no Kubernetes · 130 interrupted
`;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function readOptions() {
  const text = { type: 'string' } as const;
  try {
    const texts = { rounds: text, seed: text, bin: text, lease: text };
    const { values } = parseArgs({ options: { ...texts, help: { type: 'boolean' } } });
    if (values.help === true) return undefined;
    const places = values.bin === undefined ? (process.env['PATH'] ?? '').split(delimiter) : [values.bin];
    const binDirectory = places.find((place) => components.every((name) => existsSync(join(place, name))));
    if (binDirectory === undefined) throw new Error(`needs ${components.join(', ')} in one directory`);
    const seed = wholeNumber('--seed', values.seed, 0) ?? commitSeed;
    const leaseSeconds = wholeNumber('--lease', values.lease, 5) ?? 15;
    return { binDirectory, leaseSeconds, seed, rounds: wholeNumber('--rounds', values.rounds, 0) ?? 5 };
  } catch (error) {
    process.stderr.write(`soak:kubernetes: ${(error as Error).message} (--help lists the options)\n`);
    return process.exit(64);
  }
}

type Options = NonNullable<ReturnType<typeof readOptions>>;

/** Calls `pass` for each thing that holds, and rejects at the first that does not. */
async function soak(
  { binDirectory, leaseSeconds, rounds, seed }: Options,
  directory: string,
  pass: (what: string) => void,
): Promise<void> {
  const random = createSeededRandom(seed);
  const members = await Members.start(directory);
  const plane = await ControlPlane.start({ binDirectory, directory, leaseSeconds, etcdUrls: members.clientUrls });
  await prepareRollouts(plane);
  await beginRollout(plane, 0);
  await awaitRollout(plane, 0);
  pass('the control plane places a deployment');
  const ledger = await Ledger.begin(plane);
  for (let round = 1; round <= rounds; round += 1) {
    await beginRollout(plane, round);
    await sleep(random.integer(0, 1_500));
    const killed = await members.killLeader();
    const [killedMs, written] = [performance.now(), ledger.length];
    await Promise.all([awaitRollout(plane, round), waitUntil('writes to go on', () => ledger.length > written + 1)]);
    pass(
      `rollout ${round} is complete ${Math.round((performance.now() - killedMs) / 1_000)} s after member ${killed} was killed`,
    );
    await members.run(killed);
  }
  await restartAll({ ledger, members, plane }, rounds + 1, pass);
  const faults = await ledger.close();
  if (faults.length > 0) throw new Error(faults.slice(0, 20).join('\n'));
  pass(`each of ${ledger.length} acknowledged writes is stored, was listed at once, and was watched once and in order`);
  plane.checkAlive();
  await plane.close();
  if (!(await members.areAlike())) throw new Error('the members have different histories');
  pass('no component has lost its lease, and the members have the same history');
  await members.close();
}

/** A rolling restart during a rollout. */
async function restartAll(
  { ledger, members, plane }: { readonly ledger: Ledger; readonly members: Members; readonly plane: ControlPlane },
  round: number,
  pass: (what: string) => void,
): Promise<void> {
  await beginRollout(plane, round);
  ledger.takeDisturbance();
  for (const position of members.clientUrls.keys()) {
    const before = ledger.length;
    await members.restart(position);
    const after = ledger.length;
    await waitUntil('writes to go on', () => ledger.length > after);
    const { failures, slowestMs } = ledger.takeDisturbance();
    const felt = `${ledger.length - before} writes, ${failures.length} failed, the slowest took ${Math.round(slowestMs)} ms`;
    pass([`member ${position} was restarted when that was safe: ${felt}`, ...new Set(failures)].join('\n     '));
  }
  await awaitRollout(plane, round);
  pass(`rollout ${round} is complete after the rolling restart`);
}

const options = readOptions();
if (options === undefined) process.stdout.write(usage);
else {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-kubernetes-'));
  // The exit kills every process that is left.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
  let passed = 0;
  say(
    `== Kubernetes in ${options.rounds} rounds, with seed ${options.seed}; logs are in ${directory} until all has passed`,
  );
  const failed = await soak(options, directory, (what) => {
    passed += 1;
    say(`ok   ${what}`);
  }).then(
    () => 0,
    (error: Error) => {
      say(`FAIL ${error.message}${error.cause instanceof Error ? `: ${error.cause.message}` : ''}`);
      return 1;
    },
  );
  if (failed === 0) rmSync(directory, { recursive: true, force: true });
  say(`${passed} passed, ${failed} failed`);
  process.exit(failed);
}
