import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

test('shows in the README the code with which the tests start their server', () => {
  const example = read('./readme-example.ts')
    .replace("'../src/index.ts'", "'flotilla/etcd-server'")
    .replaceAll('@flotilla/', 'flotilla/');
  expect(read('../README.md')).toContain(`\`\`\`ts\n${example}\`\`\``);
});
