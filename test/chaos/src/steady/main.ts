// `npm run soak:steady`.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { importPackage } from '../package-under-test.ts';
import { programs } from '../programs.ts';
import { wholeNumber } from '../whole-number.ts';
import { type Footprint, measureFootprint } from './footprint.ts';
import { SteadyLoad } from './steady-load.ts';

/** What the manual's `sizing.md` plans for such a node. */
const mostResidentMb = 650;
const mostDirectoryMb = 100;
/** By how much the last quarter's median may lie above that of the quarter before it. */
const mostGrowth = 1.1;
const samplesPerMinute = 12;
const callsPerMinute = 125 * 60;

const usage = `usage: npm run soak:steady -- [--minutes 60] [--speed 1]

Keeps one node with default settings under a light load on 10 MB of data, and prints its memory and the size of its directory for each
minute. In each minute's median, memory has to stay below ${mostResidentMb} MB and the directory below ${mostDirectoryMb} MB.
Both have to level off. The node gets this command's NODE_OPTIONS and MALLOC_ variables. The last line is "N passed, M failed".

  --minutes N   the length of the run; old versions pile up for the first 15 minutes
  --speed N     makes the calls of N minutes in one, and shortens all lifetimes to match; for finding a cause, since the limits are for speed 1

Exit codes: 0 everything held · 1 something failed · 64 invalid options · 130 interrupted
`;

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function readOptions() {
  try {
    const options = { help: { type: 'boolean' }, minutes: { type: 'string' }, speed: { type: 'string' } } as const;
    const { values } = parseArgs({ options });
    if (values.help === true) return undefined;
    return {
      minutes: wholeNumber('--minutes', values.minutes, 4) ?? 60,
      speed: wholeNumber('--speed', values.speed, 1) ?? 1,
    };
  } catch (error) {
    process.stderr.write(`soak:steady: ${(error as Error).message} (--help tells more)\n`);
    return process.exit(64);
  }
}

function quantile(samples: readonly Footprint[], figure: keyof Footprint, share: number): number {
  const sorted = samples.map((sample) => sample[figure]).sort((left, right) => left - right);
  return Math.round(sorted[Math.floor(share * (sorted.length - 1))] ?? Number.NaN);
}

function row(cells: readonly (string | number)[]): string {
  return cells.map((cell) => String(cell).padStart(10)).join(' ');
}

/** A compaction has its old and its new tables for a second or two, so each minute counts with its median. */
function judge(samples: readonly Footprint[], figure: keyof Footprint, mostMb: number): [boolean, string][] {
  const quarter = Math.floor(samples.length / 4);
  const medians = Array.from({ length: samples.length / samplesPerMinute }, (_, minute) => {
    return quantile(samples.slice(minute * samplesPerMinute, (minute + 1) * samplesPerMinute), figure, 0.5);
  });
  const highest = Math.max(...medians);
  const before = quantile(samples.slice(-2 * quarter, -quarter), figure, 0.5);
  const last = quantile(samples.slice(-quarter), figure, 0.5);
  return [
    [
      highest < mostMb,
      `${figure}: ${highest} MB in the highest minute, of ${mostMb} MB allowed; the highest sample has ${quantile(samples, figure, 1)} MB`,
    ],
    [
      last <= before * mostGrowth,
      `${figure}: a median of ${before} MB in the third quarter, and ${last} MB in the last`,
    ],
  ];
}

async function run(directory: string, minutes: number, speed: number): Promise<[boolean, string][]> {
  const [listen = '', http = '', scheduler = ''] = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const dataDir = join(directory, 'data');
  const args = [programs.node, '--data-dir', dataDir, '--listen', listen, '--http', http];
  args.push('--scheduler-listen', scheduler, '--version-lifetime-ms', String(Math.ceil(600_000 / speed)));
  const settings = Object.entries(process.env).filter(([name]) => /^(NODE_OPTIONS$|MALLOC_)/.test(name));
  const environment = Object.fromEntries(settings.map(([name, value = '']) => [name, value]));
  const node = new ProcessUnderTest('node', args, { environment, logPath: join(directory, 'node.log') });
  await waitUntil(
    'the node to be ready',
    async () => node.hasEnded || (await fetch(`http://${http}/readyz`)).ok,
    180_000,
  );
  if (node.hasEnded) throw new Error(`${node.describeState()}; see node.log`);
  const db = await (await importPackage()).connect(listen, { timeoutMs: 60_000 });
  const load = new SteadyLoad(db, speed);
  await load.fill();
  const ending = new AbortController();
  const samples: Footprint[] = [];
  const sample = async (): Promise<void> => {
    say(row(['minute', 'resident', 'heap', 'directory', 'kv', 'raft log', 'calls']));
    for (let minute = 1; minute <= minutes; minute += 1) {
      for (let taken = 1; taken <= samplesPerMinute; taken += 1) {
        // A minute ends with its calls, so that a slow machine does not lighten the load.
        const dueCalls = (minute - 1 + taken / samplesPerMinute) * callsPerMinute;
        while (load.counts.calls < dueCalls) await sleep(250);
        samples.push(await measureFootprint(`http://${http}`, dataDir));
      }
      const latest = samples.slice(-samplesPerMinute);
      const cell = (figure: keyof Footprint) => `${quantile(latest, figure, 0.5)} (${quantile(latest, figure, 1)})`;
      const figures = (['resident', 'heap', 'directory', 'kv', 'raftLog'] as const).map(cell);
      say(row([minute, ...figures, load.counts.calls]));
    }
    ending.abort();
  };
  await Promise.all([load.run(ending.signal), sample()]);
  await db.close();
  await node.stop('SIGTERM');
  const { calls, changesSeen, failedCalls, jobsDone } = load.counts;
  return [
    ...judge(samples, 'resident', mostResidentMb),
    ...judge(samples, 'directory', mostDirectoryMb),
    [
      failedCalls === 0,
      `${failedCalls} of ${calls} calls failed; ${changesSeen} changes watched, ${jobsDone} jobs done`,
    ],
  ];
}

const options = readOptions();
if (options === undefined) process.stdout.write(usage);
else {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-steady-'));
  // The exit kills the node.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(130));
  say(
    `== a steady load on Node ${process.versions.node}, with each minute's median (and highest) MB; files are in ${directory}`,
  );
  const checks = await run(directory, options.minutes, options.speed).catch((error: unknown): [boolean, string][] => [
    [false, String(error)],
  ]);
  for (const [holds, text] of checks) say(`${holds ? 'ok  ' : 'FAIL'} ${text}`);
  const failed = checks.filter(([holds]) => !holds).length;
  if (failed === 0) rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  say(`${checks.length - failed} passed, ${failed} failed`);
  process.exit(failed === 0 ? 0 : 1);
}
