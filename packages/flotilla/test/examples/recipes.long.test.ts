import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify, stripVTControlCharacters } from 'node:util';
import { expect, test } from 'vitest';

// These recipes import a file of the examples and other libraries, so they run in the examples' folder.

const page = readFileSync(new URL('../../docs/web.md', import.meta.url), 'utf8');
const recipes = Array.from(page.matchAll(/^```mjs\r?\n(.*?)^```/gms), ([, code = '']) => code);

test('the recipes for the web print what they say', async () => {
  const cwd = new URL('../../examples/web', import.meta.url);
  const printed: string[] = [];
  for (const code of recipes) {
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', code], { cwd });
    printed.push(stripVTControlCharacters(stdout));
  }
  expect(printed).toEqual(['Ada\n', '200\n200\n429\n']);
});
