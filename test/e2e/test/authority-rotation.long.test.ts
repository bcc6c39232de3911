import { X509Certificate } from 'node:crypto';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { connect } from 'flotilla';
import { expect, onTestFinished, test } from 'vitest';
import { awaitFirstRegions } from '../src/first-regions.ts';
import { programs } from '../src/programs.ts';

const nodes = [0, 1, 2];

/** Three nodes, each with certificates in a directory of its own. */
async function startCluster() {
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
  for (const node of nodes) start(node);
  await awaitFirstRegions(flotilla, nodes.length);
  await waitUntil('three members of the scheduler', async () => {
    const { members } = JSON.parse((await flotilla('scheduler', 'members', '--json')).output.toString());
    return members.filter(({ role }: { readonly role: string }) => role !== 'learner').length === nodes.length;
  });
  return { addresses, certsOf, directory, flotilla, home, start, started, succeed };
}

test("a node that has a new authority's certificate too early says so calmly, and joins once the others trust it", async () => {
  const { certsOf, flotilla, home, start, started, succeed } = await startCluster();
  const last = started[2]!;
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

test("the manual's rotation loses no call and no leader, and ends the connections of a certificate that it leaves behind", async () => {
  const { addresses, certsOf, directory, flotilla, home, started, succeed } = await startCluster();
  const [own, former] = [join(directory, 'own'), join(directory, 'former')];
  for (const certs of [own, former]) await cp(home, certs, { recursive: true });
  const [db, behind] = await Promise.all([own, former].map((certs) => connect(addresses.slice(0, 3), { certs })));
  onTestFinished(async () => void (await Promise.allSettled([db!.close(), behind!.close()])));
  const orders = db!.collection<number>('orders');
  const watch = orders.watch();
  const lock = await db!.locks.acquire('nightly');
  await behind!.put('ship', 'Endurance');
  const terms = async () => {
    const { regions } = JSON.parse((await flotilla('status', '--json')).output.toString());
    return regions.flatMap(({ peers }: { peers: { term: number }[] }) => peers.map(({ term }) => term));
  };
  let isOver = false;
  const failures: unknown[] = [];
  const load = Array.from({ length: 8 }, async (_, caller) => {
    for (let count = 0; !isOver; count += 1) {
      const call = caller % 2 === 0 ? db!.put(`key-${caller}`, 'value') : orders.put(`key-${caller}`, count);
      await call.catch((error) => failures.push(error));
    }
  });
  const watched = (async () => {
    for await (const change of watch) if (change.type === 'put' && change.key === 'last') return true;
    return false;
  })();
  const changesOf = (node: number): number => started[node]!.output.split('new certificates are in use').length - 1;
  /** Each node has taken up the new files before the next one gets them. */
  const step = async (change: (node: number) => Promise<unknown>): Promise<void> => {
    for (const node of nodes) {
      const before = changesOf(node);
      await change(node);
      await waitUntil('new certificates', async () => changesOf(node) > before);
    }
  };

  await succeed('cert', 'init', '--renew');
  for (const certs of [own, former]) await cp(join(home, 'ca.crt'), join(certs, 'ca.crt'));
  await step((node) => cp(join(home, 'ca.crt'), join(certsOf(node), 'ca.crt')));
  for (const file of ['root.crt', 'root.key']) await cp(join(home, file), join(own, file));
  await step((node) => succeed('cert', 'node', '--renew', '--to', certsOf(node)));
  const termsBefore = await terms();
  const authority = new X509Certificate(await readFile(join(home, 'ca.crt'))).toString();
  // The client comes second, so that it meets a node that is ahead of it and one that is behind.
  await step(async (node) => {
    for (const certs of node === 1 ? [own, certsOf(node)] : [certsOf(node)])
      await writeFile(join(certs, 'ca.crt'), authority);
  });
  const refusal = await waitUntil('the end of the former certificate', () =>
    behind!.put('ship', 'Aurora').then(
      () => undefined,
      (error) => error.code === 'denied' && error,
    ),
  );
  expect(refusal.message).toContain("not signed by this cluster's authority");
  // By now the last connection from before has been cut.
  await setTimeout(2_500);
  isOver = true;
  await Promise.all(load);
  expect(failures).toEqual([]);
  await orders.put('last', 0);
  expect(await watched).toBe(true);
  expect(lock.signal.aborted).toBe(false);
  expect(await terms()).toEqual(termsBefore);
}, 240_000);
