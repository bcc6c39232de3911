import { expect, test } from 'vitest';
import { CommandBench } from './run-command.ts';

test('the help of every command fits a terminal of 80 columns', async () => {
  const bench = new CommandBench();
  const outputOf = async (...args: readonly string[]): Promise<string> => {
    bench.clear();
    expect(await bench.run(...args), bench.terminal.errors).toBe(0);
    return bench.terminal.output;
  };
  const script = await outputOf('completion', 'bash');
  const commands = Array.from(script.matchAll(/^ *'(flotilla[^']*)'\) words=/gm), ([, command = '']) => command);
  expect(commands).toEqual(expect.arrayContaining(['flotilla', 'flotilla scheduler members remove']));
  for (const command of commands) {
    const help = await outputOf(...command.split(' ').slice(1), '--help');
    expect(help).toMatch(new RegExp(`^Usage: ${command}`));
    expect(help.split('\n').filter(({ length }) => length > 80)).toEqual([]);
  }
});
