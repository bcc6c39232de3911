import { existsSync } from 'node:fs';
import { delimiter, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { S3Server } from '@flotilla/test-harness';
import { UsageError } from '../cluster/options.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { installPeers } from '../install-peers.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import { CountingProxy } from './counting-proxy.ts';
import { Measures } from './measures.ts';
import { type ArchivingSystem, flotillaSystem, litestreamSystem } from './systems.ts';

const allMeasures = ['rate', 'loss', 'traffic', 'restoreTime'] as const;

/** The options of the archive suite, for `--help`. */
export const archiveUsage = `options of the archive suite:
  --rounds N     rounds of the rate, and kills (default: 3)
  --ms N         time of one database in one round; requests are counted five times as long (default: 2000)
  --mib N        size of the database that is restored (default: 64)
  --only LIST    some of ${allMeasures.join(', ')}
  --peers DIR    a project that has better-sqlite3, or "none" (default: npm installs it for the run)`;

/**
 * Measures `open()` with an archive in S3 beside SQLite with Litestream.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runArchiveSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const { only, peers, ...sizes } = optionsOf(args);
  const weed = S3Server.find(process.env['PATH']);
  if (weed === undefined) return print(`skipped: ${S3Server.advice}`);
  await runInWorkshop(async (parts) => {
    const { directory } = parts.workshop;
    const systems = [flotillaSystem, ...peerSystems(parts, peers)];
    await using server = await S3Server.start(weed, join(directory, 's3'));
    using proxy = await CountingProxy.start(server.variables['AWS_ENDPOINT_URL_S3'] as string);
    Object.assign(process.env, server.variables, { AWS_ENDPOINT_URL_S3: proxy.url });
    const all = systems.map((system) => new Measures(system, { ...sizes, directory, bucket: server.bucket, proxy }));
    const printRow = (title: string, cells: readonly string[]): void =>
      print(title.padEnd(58) + cells.map((cell) => cell.padStart(20)).join(''));
    const names = systems.map(({ name }) => name);
    printRow('', names);
    for (const measure of only) {
      const rows = new Map<string, string[]>();
      for (const measures of all) {
        for (const [title, cell] of await measures[measure]()) rows.set(title, [...(rows.get(title) ?? []), cell]);
      }
      for (const [title, cells] of rows) printRow(title, cells);
    }
  });
}

function peerSystems(parts: ClusterBenchParts, peers: string | undefined): ArchivingSystem[] {
  const folders = (process.env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  const command = folders.map((folder) => join(folder, 'litestream')).find((path) => existsSync(path));
  if (command === undefined) {
    parts.note("Litestream is left out, because it needs conda-forge's litestream on the PATH");
    return [];
  }
  const project = peers ?? installPeers(parts, { 'better-sqlite3': '13.3.0' });
  return project === 'none' ? [] : [litestreamSystem(command, resolve(project))];
}

function optionsOf(args: readonly string[]) {
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({
      args: [...args],
      options: { rounds: text, ms: text, mib: text, only: text, peers: text },
    });
    const { mib = 64, ms = 2_000, peers, rounds = 3 } = values;
    const only = (values.only?.split(',') ?? allMeasures).map((name) => {
      const measure = allMeasures.find((each) => each === name);
      if (measure === undefined) throw new Error(`--only names "${name}": expected some of ${allMeasures.join(', ')}`);
      return measure;
    });
    return { ...wholeNumbers({ rounds, ms, mib }), only, peers };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
