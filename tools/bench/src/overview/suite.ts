import { cpus } from 'node:os';
import { versionOfEtcd } from '../cluster/etcd-cluster.ts';
import { type Measurement, measure, planOf } from '../cluster/measure.ts';
import {
  type ClusterBenchOptions,
  type OperationName,
  parseOverviewOptions,
  type SystemName,
} from '../cluster/options.ts';
import { type Row, rateOf, ratioToRival, summarize, whole } from '../cluster/report.ts';
import { type ClusterBenchParts, startSystems } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { programsWithReleaseOf } from './other-release.ts';

interface Line {
  readonly title: string;
  readonly system: SystemName;
  readonly operation: OperationName;
}

interface Cell extends Row {
  /** The median over the rounds of the ratio to the other release's rate. */
  readonly releaseRatio: number | undefined;
}

/** The lines of the table, by the number of regions that their keys lie in. */
const linesByRegions = new Map<number, readonly Line[]>([
  [
    1,
    [
      { title: 'raw keys, put', system: 'grpc', operation: 'put' },
      { title: 'raw keys, get', system: 'grpc', operation: 'get' },
      { title: 'collection, put', system: 'collection', operation: 'put' },
      { title: 'collection, get', system: 'collection', operation: 'get' },
      { title: 'collection, batch of 4 keys', system: 'collection', operation: 'write4' },
      { title: "etcd's client, put", system: 'etcdClient', operation: 'put' },
      { title: "etcd's client, get", system: 'etcdClient', operation: 'get' },
      { title: 'transaction of 4 keys in one region', system: 'grpc', operation: 'write4' },
    ],
  ],
  [
    4,
    [
      { title: 'transaction of 4 keys across four regions', system: 'grpc', operation: 'write4' },
      { title: 'transaction of 16 keys across four regions', system: 'grpc', operation: 'write16' },
    ],
  ],
]);

/**
 * Measures every way to use three nodes over the network beside three etcd processes, and prints the table of the README.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runOverviewSuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = parseOverviewOptions(args);
  const table = [
    [
      `calls a second (× etcd)${options.otherProject === undefined ? '' : ' [× the other release]'}`,
      ...options.clients.map((count) => `${whole(count)} client${count === 1 ? '' : 's'}`),
    ],
    ['---', ...options.clients.map(() => '---')],
  ];
  let etcd = 'no etcd';
  for (const [regions, lines] of linesByRegions) {
    await runInWorkshop(async (parts) => {
      if (parts.etcdCommand !== undefined) etcd = `etcd ${versionOfEtcd(parts.etcdCommand)}`;
      const rows = await measureLines(lines, { ...options, regions }, parts);
      for (const { title, system, operation } of lines)
        table.push([title, ...rows.filter((row) => row.system === system && row.operation === operation).map(cellOf)]);
    });
  }
  print(`${cpus().length} cores (${cpus()[0]?.model}), Node ${process.versions.node}, ${etcd}\n`);
  for (const cells of table) print(`| ${cells.join(' | ')} |`);
}

/** Each round of an operation measures etcd, and then every system that has a line with that operation, in each release. */
async function measureLines(
  lines: readonly Line[],
  options: ClusterBenchOptions,
  parts: ClusterBenchParts,
): Promise<readonly Cell[]> {
  const { otherProject } = options;
  const otherPrograms = otherProject === undefined ? undefined : programsWithReleaseOf(otherProject, parts.workshop);
  const names = lines.map(({ system }) => system);
  const filling = planOf(options, 'put', 1, 0);
  const others = otherPrograms ? await startSystems({ ...options, systems: names, otherPrograms }, parts, filling) : [];
  const systems = await startSystems({ ...options, systems: ['etcd', ...names] }, parts, filling);
  const measurements: Measurement[] = [];
  const ofOthers: Measurement[] = [];
  for (const operation of new Set(lines.map((line) => line.operation))) {
    const compared = systems
      .filter(
        ({ name }) => name === 'etcd' || lines.some((line) => line.system === name && line.operation === operation),
      )
      .map((system) => [system, ...others.filter(({ name }) => name === system.name)]);
    for (const clients of options.clients) {
      for (let round = 1; round <= options.rounds; round += 1) {
        parts.note(`${operation}, ${clients} clients, round ${round}/${options.rounds}`);
        const plan = planOf(options, operation, clients, round);
        // The releases take turns in going first, since a cluster's compactions go on into the next measurement.
        for (const system of compared.flatMap((releases) => (round % 2 === 1 ? releases : releases.toReversed()))) {
          const list = others.includes(system) ? ofOthers : measurements;
          list.push({ system: system.name, round, ...(await measure(system, plan)) });
        }
      }
    }
  }
  const { rows } = summarize({ measurements, failovers: [], peakBytes: {} });
  return rows.map((row) => ({ ...row, releaseRatio: releaseRatioOf(row, measurements, ofOthers) }));
}

function releaseRatioOf(row: Row, own: readonly Measurement[], others: readonly Measurement[]): number | undefined {
  const isOfRow = ({ clients, operation, system }: Measurement) =>
    clients === row.clients && operation === row.operation && system === row.system;
  const rivalOf = ({ round }: Measurement) => others.find((other) => isOfRow(other) && other.round === round);
  return ratioToRival(own.filter(isOfRow), rivalOf, rateOf);
}

function cellOf({ operationsPerSecond, ratio, releaseRatio, errors }: Cell): string {
  const shown = (times: number) => `${times < 10 ? times.toPrecision(2) : whole(times)} ×`;
  const besideEtcd = ratio === undefined ? '' : ` (${shown(ratio)})`;
  const besideRelease = releaseRatio === undefined ? '' : ` [${shown(releaseRatio)}]`;
  return `${whole(operationsPerSecond)}${besideEtcd}${besideRelease}${errors > 0 ? `, ${errors} errors` : ''}`;
}
