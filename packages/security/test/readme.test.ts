import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openSecureClient } from './readme-example.ts';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

test('the README shows a program that compiles, and refuses a directory without certificates', async () => {
  const example = read('./readme-example.ts').replaceAll('@flotilla/', 'flotilla/');
  expect(read('../README.md')).toContain(`\`\`\`ts\n${example}\`\`\``);
  await expect(openSecureClient('127.0.0.1:1', './nowhere')).rejects.toThrow('`flotilla cert init` makes an authority');
});
