import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { waitUntil } from '@flotilla/test-harness';
import { afterAll, expect, test } from 'vitest';
import { CommandCluster } from '../src/command-cluster.ts';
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
    const killed = source.spawn(['backup', file]);
    const remainsOf = async () => (await readdir(source.directory)).filter((name) => name.startsWith('all.backup'));
    await waitUntil('the backup to be under way', async () => (await remainsOf()).length > 0);
    await killed.stop('SIGKILL');
    const [remains] = await remainsOf();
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
    const before = await appliedBy(target);
    const first = target.spawn(['restore', file]);
    await waitUntil('the restore to be under way', async () => (await appliedBy(target)) > before + 8);
    expect((await first.stop('SIGKILL')).signal).toBe('SIGKILL');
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

/** Entries of logs that the first node has applied. */
async function appliedBy({ processes }: CommandCluster): Promise<number> {
  const [report] = await processes.statuses();
  return (report?.status.regions ?? []).reduce((sum, { appliedIndex }) => sum + appliedIndex, 0);
}
