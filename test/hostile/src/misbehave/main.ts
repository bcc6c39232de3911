import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { readCommandLine } from '../command-line.ts';
import { type Misbehaviour, misbehaviours } from './misbehaviour.ts';
import { type Victim, withStage } from './stage.ts';

const names = Object.keys(misbehaviours) as Misbehaviour[];
const maxRatio = 3;
const maxMemoryMiB = 400;
const usage = `usage: npm run misbehave -- [--seconds S] [--rounds N] [way ...]

Measures one client's p99 on a quiet server and beside a client that misbehaves, in turns. A way passes if the median p99 stays within
${maxRatio} times its quiet value, and the server below ${maxMemoryMiB} MiB. Needs Linux. The last line is "N passed, M failed".

  --seconds S   the length of each measurement (3)
  --rounds N    the number of pairs of measurements (3)
  way           ${names.join(', ')} (all)
`;

const { chosen, numbers } = readCommandLine(usage, { seconds: 3, rounds: 3 }, names);
const runtime = createSystemRuntime({ logger: silentLogger });
const { clock, timers } = runtime;
const offenderMain = fileURLToPath(new URL('offender-main.js', import.meta.url));

function quantile(values: readonly number[], share: number): number {
  return [...values].sort((left, right) => left - right)[Math.floor(share * (values.length - 1))] ?? Number.NaN;
}

async function p99Of({ call }: Victim): Promise<number> {
  const times: number[] = [];
  for (
    const endMs = clock.monotonicMs() + numbers.seconds * 1_000;
    clock.monotonicMs() < endMs;
    await timers.sleep(2)
  ) {
    const startMs = clock.monotonicMs();
    await call();
    times.push(clock.monotonicMs() - startMs);
  }
  return quantile(times, 0.99);
}

function measure(name: Misbehaviour): Promise<boolean> {
  return withStage(runtime, async (scene, victims) => {
    const victim = name.endsWith('discovery') ? victims.discovery : victims.node;
    const quiet: number[] = [];
    const beside: number[] = [];
    await p99Of(victim);
    for (let round = 0; round < numbers.rounds; round += 1) {
      quiet.push(await p99Of(victim));
      const offender = new ProcessUnderTest(name, [offenderMain, name, JSON.stringify(scene)]);
      await offender.heard(/begun/);
      beside.push(await p99Of(victim));
      if (offender.hasEnded) throw new Error(`the client that misbehaves has ended early: ${offender.errors}`);
      await offender.stop('SIGKILL');
      await timers.sleep(1_000);
    }
    const [quietMs, besideMs] = [quantile(quiet, 0.5), quantile(beside, 0.5)];
    const memoryMiB =
      Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${victim.server.pid}/status`, 'utf8'))?.[1]) / 1024;
    const p99 = `p99 ${quietMs.toFixed(1)} ms quiet, ${besideMs.toFixed(1)} ms beside it (${(besideMs / quietMs).toFixed(1)} times)`;
    process.stdout.write(`${name.padEnd(18)}${p99}, at most ${Math.round(memoryMiB)} MiB\n`);
    return besideMs <= maxRatio * quietMs && memoryMiB < maxMemoryMiB;
  });
}

let failed = 0;
for (const name of chosen) if (!(await measure(name))) failed += 1;
process.stdout.write(`${chosen.length - failed} passed, ${failed} failed\n`);
process.exitCode = failed === 0 ? 0 : 1;
