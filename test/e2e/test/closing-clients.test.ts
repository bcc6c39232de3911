import { once } from 'node:events';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { ProcessCluster, ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { grpcHeaders, http2Frame, http2Opening } from '../../hostile/src/http2-bytes.ts';
import { hostOf, portOf } from '../src/from-checkout.ts';
import { installedPackage } from '../src/installed-package.ts';

// Earlier versions of `node:http2` could end the process when a connection closed while calls arrived.

const { directory: project, programs } = installedPackage();

const program = `
  import { existsSync } from 'node:fs';
  import { setTimeout } from 'node:timers/promises';
  import { connect } from 'flotilla';
  import { create } from 'flotilla/coordination';
  const db = await connect(process.argv[2], { timeoutMs: 60_000 });
  const coordinator = await create({ endpoints: process.argv[3].split(','), dialTimeoutMs: 60_000 });
  const counts = db.collection('counts');
  const changes = counts.watch({ key: 'steps' });
  for (const step of ['start', 'stop', 'kill']) {
    while (!existsSync(new URL(step, import.meta.url))) await setTimeout(20);
    await db.locks.withLock('step', () => db.transaction(async (tx) => tx.in(counts).put('steps', step)));
    while ((await changes.next()).value.value !== step);
    await coordinator.configCenter().get('app/limits');
    console.log('done with', step);
  }
  await changes.return();
  await Promise.all([db.close(), coordinator.close()]);`;

/** Says goodbye, and sends a call behind that in the same packet. Resolves when the server has answered. */
async function callWhileClosing(address: string): Promise<void> {
  const socket = connect(portOf(address), hostOf(address));
  const call = [
    http2Frame(1, 4, 1, grpcHeaders('/schedulerpb.Scheduler/GetMembers')),
    http2Frame(0, 1, 1, Buffer.alloc(5)),
  ];
  socket.write(Buffer.concat([http2Opening(), http2Frame(7, 0, 0, Buffer.alloc(8)), ...call]));
  for (let answer = ''; !answer.includes('grpc-status');) answer += (await once(socket, 'data'))[0];
  socket.destroy();
}

test.each(['inside', 'process'] as const)(
  'calls go on through closes, stops and kills, with the scheduler %s',
  async (scheduler) => {
    const directory = await mkdtemp(join(project, 'closing-'));
    await writeFile(join(directory, 'program.mjs'), program);
    const cluster = await ProcessCluster.start({ programs, scheduler });
    onTestFinished(() => cluster.close());
    const nodes = cluster.plans.map(({ listen }) => listen);
    const run = (name: string, args: string[]) => new ProcessUnderTest(name, args);
    const client = run('program', [join(directory, 'program.mjs'), cluster.schedulerAddress, nodes.join()]);
    onTestFinished(async () => void (await client.stop('SIGKILL')));
    const step = async (name: string): Promise<void> => {
      await writeFile(join(directory, name), '');
      await client.heard(new RegExp(`done with ${name}`));
    };

    await step('start');
    for (const address of [cluster.scheduler.listen, ...nodes]) await callWhileClosing(address);
    for (const [member, end] of [
      [0, 'stop'],
      [1, 'kill'],
    ] as const) {
      await cluster[end](member);
      await cluster.startAll();
      await step(end);
    }
    expect(
      await run('flotilla', [programs.flotilla, '--scheduler', cluster.schedulerAddress, 'user', 'list']).ended,
    ).toMatchObject({ code: 0 });
    expect(await client.ended).toMatchObject({ code: 0 });
  },
);
