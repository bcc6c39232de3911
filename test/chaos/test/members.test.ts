import { mkdtemp, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ProcessCluster } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';
import { Members } from '../src/fault/members.ts';

/** A program that ends with the code in the file `exit` beside it, once that file is there. */
const program = `
const { existsSync, readFileSync, rmSync } = require('node:fs');
const path = require('node:path').join(__dirname, 'exit');
setInterval(() => {
  if (!existsSync(path)) return;
  const code = Number(readFileSync(path));
  rmSync(path);
  process.exit(code);
}, 5);`;

test('a full disk excuses an end of the process that met it for a few seconds, and no other end', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-members-'));
  const node = join(directory, 'node.cjs');
  await writeFile(node, program);
  const cluster = await ProcessCluster.create({ programs: { node, scheduler: node }, nodes: 1, directory });
  const violations: string[] = [];
  let calmMs = 0;
  const members = new Members(
    cluster,
    (text) => violations.push(text),
    () => calmMs,
  );
  onTestFinished(async () => {
    await members.close();
    await rm(directory, { recursive: true, force: true });
  });
  const endWith = async (code: number): Promise<void> => {
    const { ended } = cluster.processOf(0)!;
    await writeFile(join(directory, 'next'), String(code));
    await rename(join(directory, 'next'), join(directory, 'exit'));
    await ended;
  };

  members.ensureRunning(0);
  members.excuseFullDisk(cluster.processOf(0)!);
  calmMs += 5_000;
  await endWith(73);
  expect(cluster.isRunning(0)).toBe(true);

  await endWith(73);
  await until(() => violations.length === 1);
  members.ensureRunning(0);
  members.excuseFullDisk(cluster.processOf(0)!);
  await endWith(1);
  await until(() => violations.length === 2);

  members.ensureRunning(0);
  members.excuseFullDisk(cluster.processOf(0)!);
  calmMs += 5_001;
  await endWith(73);
  expect(cluster.isRunning(0)).toBe(false);
  await until(() => violations.length === 3);
  expect(violations.map((text) => /exit code (\d+)/.exec(text)?.[1])).toEqual(['73', '1', '73']);
});
