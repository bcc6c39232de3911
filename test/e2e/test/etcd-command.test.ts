import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { programs } from '../src/programs.ts';

const program = join(dirname(programs.node), 'flotilla-etcd.js');

async function call(url: string, route: string, body = {}): Promise<Record<string, unknown>> {
  const response = await fetch(`${url}/v3/${route}`, { method: 'POST', body: JSON.stringify(body) });
  return (await response.json()) as Record<string, unknown>;
}

test('flotilla-etcd runs an initial cluster, and beside it a member with the command line of envtest', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-etcd-command-'));
  const [alone = '', ...urls] = (await findFreePorts(7)).map((port) => `http://127.0.0.1:${port}`);
  const members = ['a', 'b', 'c'].map((name, n) => ({ name, client: urls[n] ?? '', peer: urls[n + 3] }));
  const start = (name: string, client: string, ...more: string[]) => {
    const args = [
      `--data-dir=${join(directory, name)}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
    ];
    return new ProcessUnderTest(name, [program, ...args, ...more]);
  };
  const initial = members.map(({ name, peer }) => `${name}=${peer}`).join(',');
  const processes = [
    start('alone', alone, '--listen-peer-urls=http://localhost:0', '--unsafe-no-fsync=true'),
    ...members.map(({ client, name, peer }) => {
      return start(name, client, `--name=${name}`, `--listen-peer-urls=${peer}`, `--initial-cluster=${initial}`);
    }),
  ];
  onTestFinished(async () => {
    await Promise.all(processes.map((each) => each.stop('SIGKILL')));
    await rm(directory, { recursive: true, force: true });
  });
  for (const url of [alone, ...members.map(({ client }) => client)]) {
    await waitUntil(`${url} is healthy`, async () => (await fetch(`${url}/health`)).ok, 180_000);
  }

  const [first = '', , last = ''] = urls;
  const key = btoa('ship');
  await call(first, 'kv/put', { key });
  expect(await call(last, 'kv/range', { key })).toHaveProperty('count', '1');
  expect(await call(alone, 'kv/range', { key })).not.toHaveProperty('count');
  expect((await call(last, 'cluster/member/list'))['members']).toEqual(
    expect.arrayContaining(
      members.map(({ client, name, peer }) =>
        expect.objectContaining({ name, clientURLs: [client], peerURLs: [peer] }),
      ),
    ),
  );
  expect(await processes[0]?.stop()).toMatchObject({
    code: 0,
    errors: expect.stringContaining('ready to serve client requests'),
  });
}, 300_000);
