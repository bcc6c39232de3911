import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { CommandError } from '../../src/command-context.ts';
import { findCommand, planPlayground } from '../../src/playground/plan.ts';

const options = { dataDir: 'd', basePort: 8_000, nodes: 3, logLevel: 'info' };

test('lays out ports and directories that do not clash', () => {
  const { address, nodes, scheduler } = planPlayground(options);
  expect([address, scheduler]).toEqual(['127.0.0.1:8000', undefined]);
  expect(nodes.map(({ name, address, readyUrl }) => [name, address, readyUrl])).toEqual([
    ['node-1', '127.0.0.1:8010', 'http://127.0.0.1:8011/readyz'],
    ['node-2', '127.0.0.1:8020', 'http://127.0.0.1:8021/readyz'],
    ['node-3', '127.0.0.1:8030', 'http://127.0.0.1:8031/readyz'],
  ]);
  expect(nodes[2]?.commandLine).toContain(`--data-dir ${join('d', 'node-3')} `);
  expect(nodes[0]?.commandLine).toContain('--scheduler-listen 127.0.0.1:8000 ');
  expect(nodes[2]?.commandLine).toContain('--join 127.0.0.1:8010 ');
});

test('goes on with the scheduler that an earlier version ran by itself', () => {
  const { scheduler, nodes } = planPlayground(options, true);
  expect(scheduler?.commandLine).toMatch(
    /^npx flotilla-scheduler --data-dir d[\\/]scheduler --listen 127\.0\.0\.1:8000 --http 127\.0\.0\.1:8001 /,
  );
  for (const { commandLine } of nodes) expect(commandLine).toContain('--scheduler 127.0.0.1:8000 ');
});

test('finds the programs of commands that npm installed', () => {
  for (const command of ['flotilla-node', 'flotilla-scheduler']) {
    const program = findCommand(command);
    expect(existsSync(program)).toBe(true);
    expect(program.endsWith(join('bin', `${command}.js`))).toBe(true);
  }
  expect(() => findCommand('flotilla-absent')).toThrow(CommandError);
});
