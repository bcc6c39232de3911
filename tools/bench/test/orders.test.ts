import { createSeededRandom } from '@flotilla/runtime';
import { expect, it } from 'vitest';
import { type OrdersSystemName, parseOrdersOptions } from '../src/orders/options.ts';
import { receiptsJob } from '../src/orders/receipts.ts';
import { reportRounds } from '../src/orders/report.ts';
import type { Round } from '../src/orders/systems.ts';

function roundOf(system: OrdersSystemName, commits: number, failures: string[] = []): Round {
  const each = { requests: 8 * commits, raftMessages: 10 * commits, proposals: commits, logBytes: 6_000 * commits };
  const counts = system === 'nodes' ? { ...each, regions: 3 } : undefined;
  const times = { seconds: 10, cpuSeconds: 12, p50Ms: 2, p99Ms: 30 };
  return { system, terminals: 16, commits, runs: 1.5 * commits, failures, counts, ...times };
}

it('reports medians, the ratios within each round, failures, and the counts for one transaction', () => {
  const lines = reportRounds([
    ...[roundOf('standbys', 4_000), roundOf('nodes', 1_000, ['payment conflict'])],
    ...[roundOf('standbys', 2_000), roundOf('nodes', 2_000, ['payment conflict'])],
    ...[roundOf('standbys', 8_000), roundOf('nodes', 3_200)],
  ]);
  expect(lines.slice(2, 5)).toEqual([
    '| PostgreSQL, waiting for one of two standbys | 400 (3.0) |',
    '| three nodes | 200 (6.0) |',
    '| three nodes × PostgreSQL with standbys | 0.40 × |',
  ]);
  expect(lines).toContain('| three nodes | 16 | 100–320 | 2.0 | 30 | 1.50 | 2 payment conflict |');
  expect(lines).toContain('| 16 terminals | 3 | 8.0 | 10.0 | 1.0 | 2.0 |');
});

it('sustains sixteen terminals for twenty minutes unless told otherwise', () => {
  expect(parseOrdersOptions(['--sustained'])).toMatchObject({ terminals: [16], rounds: 20, seconds: 60 });
  expect(parseOrdersOptions([])).toMatchObject({ terminals: [1, 16, 64], rounds: 3, seconds: 10 });
});

it.each([
  ['--systems', 'open,oracle'],
  ['--job', 'refunds'],
  ['--terminals', '1,,4'],
  ['--items', '14'],
  ['--region-mb', '0'],
])('refuses %s %s, and names the option', (option, value) => {
  expect(() => parseOrdersOptions([option, value])).toThrow(option);
});

it.each([
  { total: 1, sum: 1, faults: 0 },
  { total: 2, sum: 1, faults: 1 },
  { total: 0, sum: 0, faults: 1 },
  { total: 2, sum: 2, faults: 1 },
])(
  'finds $faults faults where a charge is $total times in the total and $sum times a receipt',
  async ({ faults, sum, total }) => {
    let charged = 0;
    const charge = async (cents: number): Promise<void> => {
      charged += cents;
    };
    const job = receiptsJob({
      load: async () => {},
      charge,
      read: async () => ({ total: total * charged, sum: sum * charged }),
    });
    await job.transact(createSeededRandom(1), 0);
    expect(await job.check()).toHaveLength(faults);
  },
);
