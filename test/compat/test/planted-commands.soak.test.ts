import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sentenceOf } from '../src/incompatibility.ts';
import { compareCommands } from '../src/index.ts';

const program = `
const { Argument, Command, Option } = require(${JSON.stringify(createRequire(import.meta.url).resolve('commander'))});
const program = new Command('tool').exitOverride((error) => process.exit(error.exitCode === 0 ? 0 : 64));
program.addHelpText('after', 'Exit codes: 0 done · 64 wrong usage ·\\n70 internal error');
program.addOption(new Option('--address <host>').env('FLOTILLA_ADDRESS'));
program.option('--print-config').action(() => console.log(JSON.stringify({ port: process.env.FLOTILLA_PORT ?? 1, host: 'a' })));
program.command('get').alias('g').argument('<key>').argument('[end]').option('-j, --json').option('--hex').option('--limit <n>');
program.command('load').argument('<files...>').addOption(new Option('--format <f>').choices(['csv', 'tsv'])).option('--mode <on|off>');
program.command('region').command('split').addArgument(new Argument('<where>').choices(['middle', 'key']));
program.command('status');
program.parse();
`;

/** A text of the program, its replacement, and what the comparison has to find. */
type Plant = readonly [from: string, to: string, finding?: string];

let directory = '';
let files = 0;
let released = new Map<string, string>();
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'flotilla-compat-test-'));
  released = commandWith([]);
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function commandWith(plants: readonly Plant[]): Map<string, string> {
  files += 1;
  const file = join(directory, `${files}.cjs`);
  const plant = (text: string, [from, to]: Plant) => {
    expect(text).toContain(from);
    return text.replace(from, to);
  };
  writeFileSync(file, plants.reduce(plant, program));
  return new Map([['tool', file]]);
}

const removals: readonly Plant[] = [
  ["command('status')", "command('state')", 'tool status was removed'],
  ["command('split')", "command('cut')", 'tool region split was removed'],
  [".alias('g')", '', 'tool g was removed'],
  [".option('--hex')", '', 'tool get --hex was removed'],
  ['-j, --json', '--json', 'tool get -j was removed'],
  ['--limit <n>', '--limit', 'tool get --limit no longer takes a value'],
  [".argument('[end]')", '', 'tool get <end> was removed'],
  ['<files...>', '<files>', 'tool load <files> no longer takes several values'],
  ["'csv', 'tsv'", "'csv'", 'tool load --format no longer accepts tsv'],
  ['<on|off>', '<on|auto>', 'tool load --mode no longer accepts off'],
  ['FLOTILLA_ADDRESS', 'FLOTILLA_HOST', 'tool --address no longer reads FLOTILLA_ADDRESS'],
  ['FLOTILLA_PORT', 'FLOTILLA_LISTEN', 'tool no longer reads FLOTILLA_PORT'],
  [", host: 'a'", '', 'tool no longer has the configuration key host'],
  ['70 internal', '71 internal', 'tool no longer lists the exit code 70'],
  ['0 : 64', '0 : 2', 'tool --no-such-option ends with 2 instead of 64'],
];

const requirements: readonly Plant[] = [
  ["option('--limit <n>')", "requiredOption('--limit <n>')", 'tool get --limit is now required'],
  ["command('load')", "command('load').requiredOption('--key <k>')", 'tool load --key is now required'],
  ['[end]', '<end>', 'tool get <end> is now required'],
  ["'-j, --json'", "'-j, --json <style>'", 'tool get --json now requires a value'],
  [
    "option('--hex')",
    "addOption(new Option('--hex').conflicts('limit'))",
    'tool get --hex can no longer be combined with --limit',
  ],
  ["argument('<key>')", "addArgument(new Argument('<key>').choices(['a']))", 'tool get <key> now accepts only a'],
  ["'middle', 'key'", "'key'", 'tool region split <where> no longer accepts middle'],
  ["command('status')", "command('status').command('all')", 'tool status now requires a sub-command'],
  ['() => console.log(', '() => process.exit(64) || console.log(', 'tool --print-config ends with 64 instead of 0'],
];

const additions: readonly Plant[] = [
  ["command('status')", "command('state').alias('status').argument('[store]').option('--all')"],
  [".option('--hex')", ''],
  ["option('--print-config')", "option('--hex').option('--print-config')"],
  ["'csv', 'tsv'", "'csv', 'tsv', 'json'"],
  ['<key>', '[name]'],
  ["command('load')", "command('load').requiredOption('--key <k>', '', 'id')"],
  ['70 internal error', '70 a defect · 75 unknown'],
];

async function findingsOf(plants: readonly Plant[]): Promise<string[]> {
  return (await compareCommands(released, commandWith(plants))).map(sentenceOf);
}

test.each([
  ['removal', removals],
  ['new requirement', requirements],
])('each planted %s is found', async (_, plants) => {
  expect(await findingsOf(plants)).toEqual(expect.arrayContaining(plants.map(([, , finding]) => finding)));
});

test('additions, a renamed command with an alias, and an option that moves up break nothing', async () => {
  expect(await findingsOf(additions)).toEqual([]);
});

test('a removed command is found', async () => {
  expect((await compareCommands(released, new Map())).map(sentenceOf)).toEqual(['tool was removed']);
});
