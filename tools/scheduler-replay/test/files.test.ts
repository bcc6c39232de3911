import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { replayAll } from '../src/replay-all.ts';

const steps = [{ delayMs: 0, expect: 10 }];
const sound = { kind: 'coordinator', name: 'x', steps };
let folder: string;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'cases-'));
});

afterEach(() => rm(folder, { recursive: true }));

async function play(...folders: readonly string[]) {
  const lines: string[] = [];
  const take = (text: string): void => void lines.push(text.replaceAll(folder, ''));
  return { exitCode: await replayAll(folders, { print: take, complain: take }), lines };
}

test('cases are found in nested folders, once each, however an editor has saved them', async () => {
  const inner = join(folder, 'some', 'where');
  await mkdir(inner, { recursive: true });
  const text = JSON.stringify(sound, undefined, 2).replaceAll('\n', '\r\n');
  await writeFile(join(inner, 'marked.json'), `\uFEFF${text}`);
  await writeFile(join(folder, 'plain.json'), JSON.stringify(sound));
  await writeFile(join(folder, 'package.json'), '{ "name": "no-case" }');
  await symlink(join(folder, 'some'), join(inner, 'round'), 'junction');
  const outcome = await play(folder, inner, `${folder}/`, join(folder, 'plain.json'));
  expect(outcome).toEqual({ exitCode: 0, lines: ['2 passed, 0 failed, 0 skipped\n'] });
});

test('a file that cannot be played fails with what is wrong, and the others are played', async () => {
  const files = {
    'a.json': '{ "kind": ',
    'b.json': JSON.stringify({ ...sound, steps: undefined }),
    'c.json': JSON.stringify({ ...sound, options: { maxReplicas: 'three' } }),
    'd.json': JSON.stringify({ ...sound, steps: [...steps, { jump: 1 }] }),
    'e.json': JSON.stringify({ ...sound, needs: ['wings'] }),
    'f.json': JSON.stringify({ accept: [] }),
    'g.json': JSON.stringify(sound),
  };
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
  const { exitCode, lines } = await play(folder);
  expect(exitCode).toBe(1);
  expect(lines).toEqual([
    expect.stringMatching(/^FAIL \/a.json: this is no JSON: /),
    'FAIL /b.json: steps: expected a list of steps\n',
    expect.stringMatching(/^FAIL \/c.json: .*maxReplicas: expected a whole number from 1 to 15, got "three"\n$/),
    'FAIL /d.json: step 1: expected a step of the format, found ["jump"]\n',
    'SKIP /e.json: it needs wings\n',
    'FAIL /f.json: stores: expected their number\n',
    '1 passed, 5 failed, 1 skipped\n',
  ]);
});
