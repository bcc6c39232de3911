import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { awaitFirstRegions } from '../src/first-regions.ts';
import { programs } from '../src/programs.ts';

const nodes = [0, 1, 2];

test("a node that has a new authority's certificate too early says so calmly, and joins once the others trust it", async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-rotation-'));
  const started: ProcessUnderTest[] = [];
  onTestFinished(async () => {
    await Promise.all(started.map((child) => child.stop('SIGKILL')));
    await rm(directory, { recursive: true, force: true });
  });
  const addresses = (await findFreePorts(9)).map((port) => `127.0.0.1:${port}`);
  const all = addresses.slice(0, 3).join();
  const home = join(directory, 'certs');
  const certsOf = (node: number): string => join(directory, `certs-${node}`);
  const flotilla = (...args: readonly string[]) =>
    new ProcessUnderTest('flotilla', [programs.flotilla, '--certs', home, '--scheduler', all, ...args]).ended;
  const succeed = async (...args: readonly string[]) => expect(await flotilla(...args)).toMatchObject({ code: 0 });
  const start = (node: number): ProcessUnderTest => {
    const child = new ProcessUnderTest(`node-${node}`, [
      ...[programs.node, '--data-dir', join(directory, `data-${node}`), '--certs', certsOf(node), '--join', all],
      ...['--listen', addresses[node]!, '--http', addresses[3 + node]!, '--scheduler-listen', addresses[6 + node]!],
      ...['--log-format', 'json'],
    ]);
    started.push(child);
    return child;
  };
  await succeed('cert', 'init');
  for (const node of nodes) await succeed('cert', 'node', '--host', 'db', '--to', certsOf(node));
  const last = nodes.map(start)[2]!;
  await awaitFirstRegions(flotilla, nodes.length);
  await waitUntil('three members of the scheduler', async () => {
    const { members } = JSON.parse((await flotilla('scheduler', 'members', '--json')).output.toString());
    return members.filter(({ role }: { readonly role: string }) => role !== 'learner').length === nodes.length;
  });
  await succeed('put', 'ship', 'Endurance');

  await last.stop();
  await succeed('cert', 'init', '--renew');
  await succeed('cert', 'node', '--renew', '--to', certsOf(2));
  const early = start(2);
  const linesWith = (text: string) =>
    `${early.output}\n${early.errors}`.split('\n').filter((line) => line.includes(text) && line.endsWith('}'));
  const refusals = await waitUntil('eight refusals', async () => {
    const lines = linesWith('waiting for the other members').filter((line) => line.includes('not signed by'));
    return lines.length >= 8 ? lines.map((line) => JSON.parse(line)) : undefined;
  });
  // A busy machine only lengthens the pauses.
  expect(refusals[7].time - refusals[0].time).toBeGreaterThan(1_000);
  expect(refusals[0].reason).toContain('copy the new ca.crt to every node');
  expect(refusals[0].hint).not.toContain('recover');

  for (const node of [0, 1]) await cp(join(home, 'ca.crt'), join(certsOf(node), 'ca.crt'));
  await early.heard(/the node is ready/);
  // Without the first node, the scheduler and the regions need the one that was refused.
  await started[0]!.stop();
  await waitUntil('a write', async () => (await flotilla('put', 'ship', 'Aurora')).code === 0);
}, 240_000);
