import { parseArgs } from 'node:util';
import Table from 'cli-table3';
import { UsageError } from '../cluster/options.ts';
import { median } from '../cluster/statistics.ts';
import type { ClusterBenchParts } from '../cluster/system.ts';
import { runInWorkshop } from '../cluster/workshop-run.ts';
import { wholeNumbers } from '../whole-numbers.ts';
import { DelayedLinks } from './delayed-links.ts';
import { DistantEtcd } from './distant-etcd.ts';
import { DistantNodes } from './distant-nodes.ts';
import { type Call, fillEtcd, prepareRows, type Row } from './rows.ts';

/** The options of the latency suite, for `--help`. */
export const latencyUsage = `options of the latency suite:
  --rtt MS       the round trip of every link (default: 30)
  --rounds N     measured calls of each row, after two that are not (default: 5)
  --json         print the round trips as JSON`;

interface Options {
  readonly rtt: number;
  readonly rounds: number;
  readonly json: boolean;
}

/** The round trips of a row in one placement. */
interface Figures {
  readonly own: number;
  readonly etcd: number | undefined;
}

/** A client learns where the leaders are, and what their nodes can do. */
const warmUpRounds = 2;
/** The pause before a call, in round trips, in which the background work of the one before it ends. */
const pauseTrips = 4;

let keys = 0;

/**
 * Counts the round trips for which each kind of call waits, beside etcd, with a delay on every link.
 *
 * @throws {UsageError} for arguments that it does not know.
 */
export async function runLatencySuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const options = optionsOf(args);
  await runInWorkshop(async (parts) => {
    const { etcdCommand, note } = parts;
    using links = new DelayedLinks(options.rtt);
    if (etcdCommand === undefined) note('etcd is left out, because it is not on the PATH');
    using etcd = etcdCommand === undefined ? undefined : await DistantEtcd.start(etcdCommand, parts, links);
    await using nodes = await DistantNodes.start(parts, links);
    const rows = await prepareRows(nodes);
    const measured = { best: [] as Figures[], worst: [] as Figures[] };
    for (const placement of ['best', 'worst'] as const) {
      await nodes.place(placement);
      await etcd?.place(placement);
      if (etcd !== undefined && placement === 'best') await fillEtcd(etcd);
      for (const row of rows) {
        note(`${placement} placement: ${row.title}`);
        measured[placement].push(await measure(row, etcd, parts, options));
      }
    }
    const results = rows.map(({ title }, at) => ({ title, best: measured.best[at], worst: measured.worst[at] }));
    if (options.json) return print(JSON.stringify({ roundTripMs: options.rtt, rows: results }));
    const head = [`round trips of ${options.rtt} ms`, 'best', 'etcd', '× etcd', 'worst', 'etcd', '× etcd'];
    const table = new Table({ head, style: { head: [], border: [], compact: true } });
    table.push(...results.map(({ best, title, worst }) => [title, ...cellsOf(best), ...cellsOf(worst)]));
    print(table.toString());
  });
}

async function measure(
  row: Row,
  etcd: DistantEtcd | undefined,
  { timers }: ClusterBenchParts,
  { rounds, rtt }: Options,
): Promise<Figures> {
  const tripsOf = async (call: Call, pauseMs: number): Promise<number> => {
    await timers.sleep(pauseMs);
    keys += 1;
    const beganMs = performance.now();
    await call(`k${keys}`);
    return (performance.now() - beganMs) / rtt / (row.calls ?? 1);
  };
  const own: number[] = [];
  const rival: number[] = [];
  const etcdCall = row.etcd;
  for (let round = 0; round < warmUpRounds + rounds; round += 1) {
    own.push(await tripsOf(row.own, pauseTrips * rtt));
    if (etcd !== undefined && etcdCall !== undefined) rival.push(await tripsOf(() => etcdCall(etcd), 0));
  }
  return {
    own: median(own.slice(warmUpRounds)),
    etcd: rival.length > 0 ? median(rival.slice(warmUpRounds)) : undefined,
  };
}

function cellsOf(figures: Figures | undefined): string[] {
  const { etcd, own = Number.NaN } = figures ?? {};
  return [own.toFixed(1), etcd?.toFixed(1) ?? '', etcd === undefined ? '' : (own / etcd).toFixed(2)];
}

function optionsOf(args: readonly string[]): Options {
  try {
    const options = { rtt: { type: 'string' }, rounds: { type: 'string' }, json: { type: 'boolean' } } as const;
    const { json = false, rounds = 5, rtt = 30 } = parseArgs({ args: [...args], options }).values;
    return { ...wholeNumbers({ rtt, rounds }), json };
  } catch (error) {
    throw new UsageError((error as Error).message);
  }
}
