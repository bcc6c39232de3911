import { execFileSync, spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { CommandBench } from '../run-command.ts';

async function script(shell: string): Promise<string> {
  const bench = new CommandBench();
  expect(await bench.run('completion', shell)).toBe(0);
  return bench.terminal.output;
}

test.skipIf(spawnSync('bash', ['--version']).status !== 0)(
  'bash completes commands, their commands and options',
  async () => {
    const complete = (line: string): string[] => {
      const words = line.split(' ');
      const typed = `COMP_WORDS=(${words.map((word) => `'${word}'`).join(' ')}); COMP_CWORD=${words.length - 1}`;
      const ask = `${typed}; _flotilla; printf '%s\\n' "\${COMPREPLY[@]}"`;
      return execFileSync('bash', ['-c', `${text}\n${ask}`], { encoding: 'utf8' })
        .trim()
        .split('\n');
    };
    const text = await script('bash');
    expect(complete('flotilla pla')).toEqual(['playground']);
    expect(complete('flotilla --json region tr')).toEqual(['transfer-leader']);
    expect(complete('flotilla load --char')).toEqual(['--charset']);
    expect(complete('flotilla get --sched')).toEqual(['--scheduler']);
  },
);

test('zsh and fish get scripts of their own', async () => {
  expect(await script('zsh')).toContain('bashcompinit');
  expect(await script('fish')).toContain("complete -c flotilla -n '__fish_use_subcommand' -f -a playground -d");
});
