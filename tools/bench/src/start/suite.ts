import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { UsageError } from '../cluster/options.ts';
import { median } from '../cluster/statistics.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { wholeNumbers } from '../whole-numbers.ts';

/** The options of the start suite, for `--help`. */
export const startUsage = `options of the start suite:
  --rounds N     runs of each script (default: 21)
  --beside DIR   a project that has another release of flotilla, which the ratios then refer to`;

interface Script {
  readonly title: string;
  readonly text: string;
  readonly environment?: Readonly<Record<string, string>>;
}

const directoryKinds = ['a new directory', 'an existing one'];

/**
 * Measures the whole time of a process that opens a database, puts one entry and closes.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runStartSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const { otherEntry, rounds } = optionsOf(args);
  const text = flotillaScript(entryOf('flotilla', import.meta.url));
  await runInWorkshop(async ({ note, workshop }) => {
    const environment = { NODE_COMPILE_CACHE: join(workshop.directory, 'compile-cache') };
    const scripts: Script[] = [
      ...(otherEntry === undefined ? [] : [{ title: 'the other release', text: flotillaScript(otherEntry) }]),
      { title: 'this release', text },
      { title: "this release with Node's compile cache", text, environment },
      { title: 'classic-level', text: levelScript(entryOf('classic-level', import.meta.url)) },
    ];
    const times = scripts.map((): number[][] => []);
    // Round 0 fills the caches.
    for (let round = 0; round <= rounds; round += 1) {
      note(`round ${round}/${rounds}`);
      for (const [at, script] of scripts.entries()) {
        const measured = await timesOf(script, join(workshop.directory, `start-${round}-${at}`));
        if (round > 0) times[at]?.push(measured);
      }
    }
    for (const [at, { title }] of scripts.entries()) print(`${title}: ${figuresOf(times[at] ?? [], times[0] ?? [])}`);
  });
}

/** The milliseconds of one run for each of `directoryKinds`. */
async function timesOf({ environment, text }: Script, directory: string): Promise<number[]> {
  const file = `${directory}.mjs`;
  await writeFile(file, text);
  const times: number[] = [];
  for (const _ of directoryKinds) {
    const startMs = performance.now();
    await promisify(execFile)(process.execPath, [file, directory], { env: { ...process.env, ...environment } });
    times.push(performance.now() - startMs);
  }
  return times;
}

function figuresOf(rounds: readonly number[][], base: readonly number[][]): string {
  const figureOf = (kind: string, at: number): string => {
    const times = rounds.map((round) => round[at] as number);
    const ratio = median(times.map((ms, round) => ms / (base[round]?.[at] as number)));
    return `${Math.round(median(times))} ms (${ratio.toFixed(2)} ×) with ${kind}`;
  };
  return directoryKinds.map(figureOf).join(', ');
}

function flotillaScript(entry: string): string {
  return `import { open } from ${JSON.stringify(entry)};
const db = await open(process.argv[2]);
await db.collection('users').put('ada', { visits: 1 });
await db.close();`;
}

function levelScript(entry: string): string {
  return `import { ClassicLevel } from ${JSON.stringify(entry)};
const db = new ClassicLevel(process.argv[2], { valueEncoding: 'json' });
await db.put('ada', { visits: 1 }, { sync: true });
await db.close();`;
}

function entryOf(name: string, importer: string): string {
  return pathToFileURL(createRequire(importer).resolve(name)).href;
}

function optionsOf(args: readonly string[]): { readonly rounds: number; readonly otherEntry: string | undefined } {
  try {
    const text = { type: 'string' } as const;
    const { beside, rounds = 21 } = parseArgs({ args: [...args], options: { rounds: text, beside: text } }).values;
    const otherEntry = beside === undefined ? undefined : entryOf('flotilla', resolve(beside, 'package.json'));
    return { ...wholeNumbers({ rounds }), otherEntry };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
