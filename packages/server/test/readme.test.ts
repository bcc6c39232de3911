import { readFileSync } from 'node:fs';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, it } from 'vitest';
import { FakeStore } from './fake-store.ts';
import { serve } from './readme-example.ts';

const read = (path: string): string => readFileSync(new URL(path, import.meta.url), 'utf8');

it('runs the example of the README', async () => {
  const example = read('./readme-example.ts')
    .replace("'../src/index.ts'", "'flotilla/server'")
    .replaceAll('@flotilla/', 'flotilla/');
  expect(read('../README.md')).toContain(`\`\`\`ts\n${example}\`\`\``);
  const server = await serve(new FakeStore(), createSystemRuntime({ logger: silentLogger, seed: 1 }));
  expect(await server.close()).toBe('ended');
});
