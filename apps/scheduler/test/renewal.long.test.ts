import { readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';
import type { SchedulerAppConfig } from '../src/config.ts';
import { type SchedulerServer, startSchedulerServer } from '../src/scheduler-server.ts';
import { temporaryDirectory } from './scheduler-process.ts';
import { testSchedulerAppConfig } from './test-config.ts';

const runtime = createSystemRuntime({ logger: silentLogger });

async function start(config: Partial<SchedulerAppConfig>): Promise<SchedulerServer> {
  const dataDir = config.dataDir ?? (await temporaryDirectory());
  const server = await startSchedulerServer({ ...testSchedulerAppConfig, dataDir, ...config }, runtime);
  onTestFinished(() => server.close());
  return server;
}

async function untilThreeVote(servers: readonly SchedulerServer[]): Promise<void> {
  const voters = ({ member }: SchedulerServer) => member.describeMembers().filter(({ isVoter }) => isVoter).length;
  await until(() => servers.every((server) => voters(server) === 3 && server.member.leader));
}

test('the first member, without --join, replaces itself after damage, unless it is told not to', async () => {
  const first = await start({});
  const others = [await start({ join: first.listen }), await start({ join: first.listen })];
  await untilThreeVote([first, ...others]);
  const { clusterId, memberId } = first.member;
  const { dataDir } = first;
  await first.close();
  await rm(join(dataDir, 'CURRENT'));
  await expect(start({ dataDir, renewal: 'off' })).rejects.toMatchObject({ exitCode: 65 });

  const again = await start({ dataDir });
  await untilThreeVote([again, ...others]);
  expect(again.member.clusterId).toBe(clusterId);
  expect(again.member.members.map((member) => member.memberId)).not.toContain(memberId);
  expect(await (await fetch(`http://${again.http}/metrics`)).text()).toContain('flotilla_scheduler_renewals_total 1\n');
});

test('a sole member refuses damage by name, and keeps its files', async () => {
  const { close, dataDir } = await start({});
  await close();
  await rm(join(dataDir, 'CURRENT'));
  const before = await readdir(dataDir);
  await expect(start({ dataDir })).rejects.toMatchObject({
    exitCode: 65,
    message: expect.stringMatching(/cannot heal by itself, because it knows no other member/),
  });
  expect(await readdir(dataDir)).toEqual(before);
});
