import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { afterAll, expect, test } from 'vitest';
import { CommandCluster } from '../src/command-cluster.ts';
import { programs } from '../src/programs.ts';
import { toNdjson, toScanOutput, wordRecords } from '../src/word-records.ts';

const minute = 60_000;
const records = wordRecords(30_000);
const clusters: CommandCluster[] = [];
afterAll(() => Promise.all(clusters.map((cluster) => cluster.close())), minute);

async function startCluster(nodes: number): Promise<CommandCluster> {
  const cluster = await CommandCluster.start(nodes);
  clusters.push(cluster);
  return cluster;
}

/** What people see of a cluster's data: keys, configuration with its history, transactions. */
async function contentOf(cluster: CommandCluster): Promise<string> {
  const commands = [['scan'], ['config', 'history', 'app/limits', '--json'], ['txn', '--json']] as const;
  const ends = commands.map((args) => cluster.run(args, args[0] === 'txn' ? 'get ada\nget grace\n' : undefined));
  return (await Promise.all(ends)).map(({ errors, output }) => `${output}${errors}`).join('\n');
}

/** Runs a command until it has written a part of the records, and kills it hard. */
async function killMidway({ schedulerAddress }: CommandCluster, ...args: readonly string[]): Promise<void> {
  const killer = new URL('./killed-midway.mjs', import.meta.url).href;
  const line = ['--import', killer, programs.flotilla, '--scheduler', schedulerAddress, ...args];
  const environment = { KILLED_AFTER_BYTES: String(toScanOutput(records).length >> 1) };
  expect(await new ProcessUnderTest('flotilla', line, { environment }).ended).toMatchObject({ signal: 'SIGKILL' });
}

test(
  'a backup of three nodes is restored into one, through a kill of each',
  async () => {
    const source = await startCluster(3);
    const words = join(source.directory, 'words.ndjson');
    await writeFile(words, toNdjson(records));
    expect((await source.run(['load', words])).code).toBe(0);
    await source.run(['config', 'set', 'app/limits', '{"users":10}']);
    await source.run(['config', 'set', 'app/limits', '{"users":20}']);
    await source.run(['txn'], 'put ada 10\nput grace 20\n');
    const expected = await contentOf(source);
    expect(expected.startsWith(toScanOutput(records))).toBe(true);

    const file = join(source.directory, 'all.backup');
    await killMidway(source, 'backup', file);
    const [remains] = (await readdir(source.directory)).filter((name) => name.startsWith('all.backup'));
    expect(remains).toMatch(/tmp$/);
    const partial = await source.run(['restore', '--check', join(source.directory, remains ?? '')]);
    expect({ code: partial.code, errors: partial.errors }).toEqual({
      code: 65,
      errors: expect.stringMatching(/is not whole|is not a backup/),
    });

    const { code, errors } = await source.run(['backup', file]);
    expect({ code, errors }).toEqual({ code: 0, errors: expect.stringContaining(`records, in`) });
    const refused = await source.run(['restore', file]);
    expect(refused).toMatchObject({ code: 73, errors: expect.stringContaining('the cluster holds data already') });

    const target = await startCluster(1);
    await killMidway(target, 'restore', file);
    // Until all of it is there, coordination takes nothing that would mix with it.
    const early = await target.run(['config', 'set', 'early', '1']);
    expect(early).toMatchObject({ code: 69, errors: expect.stringContaining('a backup is being restored') });
    const second = await target.run(['restore', file]);
    expect(second).toMatchObject({ code: 0, errors: expect.stringContaining('going on with the restore') });
    expect(await contentOf(target)).toBe(expected);

    const rotten = await readFile(file);
    rotten[rotten.length >> 1] = (rotten[rotten.length >> 1] as number) ^ 1;
    await writeFile(file, rotten);
    expect(await target.run(['restore', file])).toMatchObject({
      code: 65,
      errors: expect.stringMatching(/is damaged/),
    });
  },
  5 * minute,
);
