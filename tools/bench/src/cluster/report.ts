import Table from 'cli-table3';
import type { ClusterBenchResult, FailoverMeasurement, Measurement } from './measure.ts';
import type { OperationName, SystemName } from './options.ts';
import { median } from './statistics.ts';

/** One line of the result: a system under one kind of load, over all rounds. */
export interface Row {
  readonly operation: OperationName;
  readonly clients: number;
  readonly system: SystemName;
  /** Medians over the rounds. */
  readonly operationsPerSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The fewest and the most operations a second of a round. */
  readonly spread: readonly [number, number];
  /** Median over the rounds of the ratio to etcd in the same round; `undefined` without etcd, and for etcd. */
  readonly ratio: number | undefined;
  /** The same for the median time of an operation. */
  readonly p50Ratio: number | undefined;
  /** For `write1`: its median time as a multiple of that of the same system's `put` in the same round. */
  readonly putRatio?: number | undefined;
  /** CPU of all servers for one operation; with the client embedded it is in there. */
  readonly serverCpuUs: number;
  /** CPU of the load generator for one operation; 0 with the client embedded. */
  readonly generatorCpuUs: number;
  readonly errors: number;
  readonly firstError?: string | undefined;
}

/** How long a system answered no put after its leader was killed: the median, and its ratio to etcd's. */
export interface FailoverRow {
  readonly system: SystemName;
  readonly pauseMs: number;
  readonly ratio: number | undefined;
}

/** The resources that a process used while its own system was measured. */
export interface ProcessRow {
  readonly name: string;
  readonly cpuSeconds: number;
  readonly peakBytes: number;
}

/** A result in short: a line for each setting and system, for each leader killed, and for each process. */
export interface Summary {
  readonly rows: readonly Row[];
  readonly failovers: readonly FailoverRow[];
  readonly processes: readonly ProcessRow[];
}

/** Sums up what was measured; rows in the order in which their first measurements were made. */
export function summarize({ measurements, failovers, peakBytes }: ClusterBenchResult): Summary {
  const groups = new Map<string, Measurement[]>();
  for (const measurement of measurements) {
    const { operation, clients, system } = measurement;
    const name = `${operation} ${clients} ${system}`;
    groups.set(name, [...(groups.get(name) ?? []), measurement]);
  }
  const processes = Object.entries(peakBytes).map(([name, bytes]) => ({
    name,
    cpuSeconds: sum(measurements.map(({ cpuSeconds }) => cpuSeconds[name] ?? 0)),
    peakBytes: bytes,
  }));
  const rows = [...groups.values()].map((group) => rowOf(group, measurements));
  return { rows, failovers: failoverRows(failovers), processes };
}

function failoverRows(all: readonly FailoverMeasurement[]): FailoverRow[] {
  return [...new Set(all.map(({ system }) => system))].map((system) => {
    const own = all.filter((one) => one.system === system);
    const rivalIn = (round: number) => all.find((other) => other.system === 'etcd' && other.round === round);
    const ratio = ratioToRival(
      own,
      ({ round }) => rivalIn(round),
      ({ pauseMs }) => pauseMs,
    );
    return { system, pauseMs: median(own.map(({ pauseMs }) => pauseMs)), ratio };
  });
}

/** The median of the ratios within each round; `undefined` without a rival, and for the rival itself. */
export function ratioToRival<One extends { readonly system: SystemName }>(
  group: readonly One[],
  rivalOf: (one: One) => One | undefined,
  value: (one: One) => number,
): number | undefined {
  const ratios = group.flatMap((one) => {
    const rival = rivalOf(one);
    return rival === undefined || rival === one || value(rival) === 0 ? [] : [value(one) / value(rival)];
  });
  return ratios.length === 0 ? undefined : median(ratios);
}

function rowOf(group: readonly Measurement[], all: readonly Measurement[]): Row {
  const [first] = group as [Measurement];
  const { operation, clients, system } = first;
  const rates = group.map(rateOf);
  const beside = (rival: SystemName, name: OperationName) => (one: Measurement) =>
    all.find(
      (other) =>
        other.system === rival && other.operation === name && other.clients === clients && other.round === one.round,
    );
  const rivalOf = beside('etcd', operation);
  const cpuUs = (counts: (name: string) => boolean): number =>
    median(group.map((one) => (cpuOf(one, counts) * 1e6) / Math.max(1, one.result.operations)));
  return {
    operation,
    clients,
    system,
    operationsPerSecond: median(rates),
    p50Ms: median(group.map(p50Of)),
    p99Ms: median(group.map(({ result }) => result.p99Ms)),
    spread: [Math.min(...rates), Math.max(...rates)],
    ratio: ratioToRival(group, rivalOf, rateOf),
    p50Ratio: ratioToRival(group, rivalOf, p50Of),
    putRatio: operation === 'write1' ? ratioToRival(group, beside(system, 'put'), p50Of) : undefined,
    serverCpuUs: cpuUs((name) => !isGenerator(name)),
    generatorCpuUs: cpuUs(isGenerator),
    errors: sum(group.map(({ result }) => result.errors)),
    firstError: group.find(({ result }) => result.firstError !== undefined)?.result.firstError,
  };
}

function isGenerator(name: string): boolean {
  return name.endsWith('generator');
}

/** The operations a second of one measurement. */
export function rateOf({ result }: Measurement): number {
  return result.operations / result.seconds;
}

function p50Of({ result }: Measurement): number {
  return result.p50Ms;
}

function cpuOf({ cpuSeconds }: Measurement, counts: (name: string) => boolean): number {
  return sum(Object.entries(cpuSeconds).map(([name, seconds]) => (counts(name) ? seconds : 0)));
}

/** The summary as text for people. */
export function renderSummary({ rows, failovers, processes }: Summary): string {
  const loads = table([
    '',
    'clients',
    'system',
    'ops/s',
    'spread',
    'p50 ms',
    'p99 ms',
    '× etcd',
    'p50 × etcd',
    'server µs/op',
    'load µs/op',
    'errors',
  ]);
  for (const row of rows) {
    loads.push([
      row.operation,
      row.clients,
      systemNames[row.system],
      whole(row.operationsPerSecond),
      row.spread.map(whole).join('–'),
      row.p50Ms.toFixed(2),
      row.p99Ms.toFixed(2),
      row.ratio?.toFixed(2) ?? '',
      row.p50Ratio?.toFixed(2) ?? '',
      whole(row.serverCpuUs),
      row.system === 'embedded' ? '(in server)' : whole(row.generatorCpuUs),
      row.errors,
    ]);
  }
  const costs = table(['write1: system', 'clients', 'p50 × put']);
  for (const { clients, putRatio, system } of rows) {
    if (putRatio !== undefined) costs.push([systemNames[system], clients, putRatio.toFixed(2)]);
  }
  const kills = table(['leader killed: system', 'first put after ms', '× etcd']);
  for (const { system, pauseMs, ratio } of failovers) {
    kills.push([systemNames[system], whole(pauseMs), ratio?.toFixed(2) ?? '']);
  }
  const usage = table(['process', 'CPU s', 'peak MiB']);
  for (const { name, cpuSeconds, peakBytes } of processes) {
    usage.push([name, cpuSeconds.toFixed(2), whole(peakBytes / 1024 ** 2)]);
  }
  const errors = rows
    .filter(({ firstError }) => firstError !== undefined)
    .map(
      (row) => `First error of ${row.operation}, ${row.clients} clients, ${systemNames[row.system]}: ${row.firstError}`,
    );
  const tables = [loads, costs, kills, usage].filter((one) => one.length > 0).map((one) => one.toString());
  return [...tables, ...errors].join('\n\n');
}

/** The display names of the systems. */
export const systemNames: Readonly<Record<SystemName, string>> = {
  etcd: 'etcd',
  grpc: 'Flotilla, gRPC',
  tls: 'Flotilla, TLS',
  embedded: 'Flotilla, embedded',
  etcdClient: 'Flotilla, etcd’s client',
  collection: 'Flotilla, collection',
};

/** An empty table. Columns of systems and processes are aligned left, and numbers right. */
export function table(head: readonly string[]) {
  const chars = { mid: '', 'left-mid': '', 'mid-mid': '', 'right-mid': '' };
  const colAligns = head.map((name) => (/^$|system$|^process$/.test(name) ? 'left' : 'right') as 'left' | 'right');
  return new Table({ head: [...head], chars, colAligns, style: { head: [], border: [] } });
}

/** A rounded number with commas between its thousands. */
export function whole(value: number): string {
  return Math.round(value).toLocaleString('en');
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
