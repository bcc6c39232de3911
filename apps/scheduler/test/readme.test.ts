import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { startProcess, temporaryDirectory } from './scheduler-process.ts';

const readme = readFileSync(new URL('../README.md', import.meta.url), 'utf8');

test("the README's command starts a scheduler", async () => {
  const command = /```sh\nnpx flotilla-scheduler (.+)\n```/.exec(readme)?.[1];
  const args = command
    ?.replace('./data/scheduler', await temporaryDirectory())
    .replace(':7400', ':0')
    .split(' ');
  const { listen } = await startProcess([...(args ?? []), '--http', '127.0.0.1:0']).serving;
  expect(listen).toMatch(/^127\.0\.0\.1:\d+$/);
});
