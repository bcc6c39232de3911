import { whole } from '../cluster/report.ts';
import { median } from '../cluster/statistics.ts';
import type { NodeCounts } from './node-counts.ts';
import { type OrdersSystemName, systemTitles } from './options.ts';
import { nodeCount, type Round } from './systems.ts';

/** Each way to run Flotilla, with the system that gives the same durability. */
const rivals = [
  { own: 'open', rival: 'postgres', title: '`open` × PostgreSQL alone' },
  { own: 'nodes', rival: 'standbys', title: 'three nodes × PostgreSQL with standbys' },
] as const;

const rateOf = ({ commits, seconds }: Round): number => commits / seconds;
const cpuMsOf = ({ commits, cpuSeconds }: Round): number => (1_000 * cpuSeconds) / commits;
const short = (value: number): string => (value < 10 ? value.toFixed(1) : whole(value));
const terminalsTitle = (count: number): string => `${count} terminal${count === 1 ? '' : 's'}`;

/** The lines of three tables in Markdown: the README's, the details, and the nodes' counts. Each figure is a median over the rounds. */
export function reportRounds(rounds: readonly Round[]): string[] {
  const systems = [...new Set(rounds.map(({ system }) => system))];
  const terminals = [...new Set(rounds.map((round) => round.terminals))];
  const cellsOf = (system: OrdersSystemName): Round[][] =>
    terminals.map((count) => rounds.filter((round) => round.system === system && round.terminals === count));
  const rates = systems.map((system) => [
    systemTitles[system],
    ...cellsOf(system).map((cell) => `${whole(median(cell.map(rateOf)))} (${short(median(cell.map(cpuMsOf)))})`),
  ]);
  const ratios = rivals
    .filter(({ own, rival }) => systems.includes(own) && systems.includes(rival))
    .map(({ own, rival, title }) => {
      const others = cellsOf(rival);
      return [title, ...cellsOf(own).map((cell, at) => `${ratioOf(cell, others[at] ?? []).toFixed(2)} ×`)];
    });
  const details = systems.flatMap((system) =>
    cellsOf(system).map((cell, at) => [systemTitles[system], `${terminals[at]}`, ...detailsOf(cell)]),
  );
  const counts = cellsOf('nodes').map((cell, at) => [terminalsTitle(terminals[at] ?? 0), ...countsOf(cell)]);
  const countTitles = ['regions', 'requests', 'raft messages', 'proposals', "KB in each replica's log"];
  return [
    ...tableOf(['transactions a second (CPU ms for each)', ...terminals.map(terminalsTitle)], [...rates, ...ratios]),
    ...tableOf(['system', 'terminals', 'spread', 'p50 ms', 'p99 ms', 'runs for each', 'failures'], details),
    ...(systems.includes('nodes') ? tableOf(['three nodes, for one transaction', ...countTitles], counts) : []),
  ];
}

/** One round in a line. */
export function describeRound(round: Round, number: number): string {
  const { counts, failures, p99Ms, system, terminals } = round;
  const figures = `${whole(rateOf(round))} a second, ${cpuMsOf(round).toFixed(2)} CPU ms, p99 ${short(p99Ms)} ms`;
  const regions = counts === undefined ? '' : `, ${counts.regions} regions`;
  return `${systemTitles[system]}, ${terminalsTitle(terminals)}, round ${number}: ${figures}${regions}, ${failures.length} failed`;
}

/** The median of the ratios within each round. */
function ratioOf(own: readonly Round[], others: readonly Round[]): number {
  return median(own.map((round, at) => rateOf(round) / rateOf(others[at] as Round)));
}

function detailsOf(cell: readonly Round[]): string[] {
  const rates = cell.map(rateOf);
  const failures = cell.flatMap((round) => round.failures);
  const causes = [...new Set(failures)].map((cause) => `${failures.filter((one) => one === cause).length} ${cause}`);
  return [
    `${whole(Math.min(...rates))}–${whole(Math.max(...rates))}`,
    short(median(cell.map(({ p50Ms }) => p50Ms))),
    short(median(cell.map(({ p99Ms }) => p99Ms))),
    median(cell.map(({ commits, runs }) => runs / commits)).toFixed(2),
    causes.join(', ') || 'none',
  ];
}

function countsOf(cell: readonly Round[]): string[] {
  const each = (name: keyof NodeCounts): number =>
    median(cell.map(({ commits, counts }) => (counts?.[name] ?? 0) / commits));
  const figures = [each('requests'), each('raftMessages'), each('proposals'), each('logBytes') / nodeCount / 1_000];
  return [`${cell.at(-1)?.counts?.regions}`, ...figures.map((figure) => figure.toFixed(1))];
}

function tableOf(head: readonly string[], rows: readonly (readonly string[])[]): string[] {
  return [...[head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`), ''];
}
