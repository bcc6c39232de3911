import { expect, it } from 'vitest';
import { runOrdersSuite } from '../src/orders/suite.ts';

it.each(['orders', 'receipts'])(
  'measures the %s under open and on three nodes, and checks the data',
  { timeout: 600_000 },
  async (job) => {
    const lines: string[] = [];
    const size = ['--warehouses', '1', '--customers', '3', '--items', '50'];
    const load = ['--terminals', '2', '--rounds', '1', '--seconds', '1', '--warm-up', '1'];
    await runOrdersSuite((line) => lines.push(line), ['--job', job, ...size, ...load, '--peers', 'none']);
    expect(lines.filter((line) => /^\| (`open`|three nodes) \| [1-9][\d,]* \([\d.,]+\) \|$/.test(line))).toHaveLength(
      2,
    );
    expect(lines).toContainEqual(expect.stringMatching(/^\| 2 terminals \| [1-9]\d*( \| (?!0\.0)[\d.]+){4} \|$/));
    expect(lines.at(-1)).toBe('The consistency conditions hold in every system.');
  },
);
