import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ProcessUnderTest } from '@flotilla/test-harness';
import { expect, onTestFinished, test } from 'vitest';
import { importPackage } from '../src/package-under-test.ts';
import { programs } from '../src/programs.ts';
import { SteadyWriter } from '../src/steady-writer.ts';

const hosts = [1, 2, 3];
const ports = [7410, 7420, 7430];
const network = `127.${randomInt(100, 250)}.${randomInt(250)}`;
const addresses = hosts.map((host) => `${network}.${host}:7410`).join();
const patience = { timeout: 180_000, interval: 4_000 };
const anyHost = 'hosts: any 1 of 3 can be lost';

/** The arguments that the systemd template gives an instance. */
function argumentsOf(port: number, variables: Readonly<Record<string, string>>): string[] {
  const unit = readFileSync(new URL('../../../apps/deploy/flotilla-node@.service', import.meta.url), 'utf8');
  const [, line = ''] = /^ExecStart=\S+ flotilla-node (.*)$/m.exec(unit.replace(/\\\r?\n/g, '')) ?? [];
  const filled = line
    .replaceAll('%i', String(port))
    .replace(/\$\{(\w+)\}/g, (_, name: string) => variables[name] ?? '');
  return filled.trim().split(/ +/);
}

function startHost(host: number, directory: string): ProcessUnderTest[] {
  const ip = `${network}.${host}`;
  const shared = { FLOTILLA_JOIN: addresses, LISTEN_HOST: ip, ADVERTISE_HOST: ip, HTTP_HOST: ip };
  return ports.map((port) => {
    const path = join(directory, `db${host}-${port}`);
    const environment = { FLOTILLA_LABEL: `host=db${host}`, FLOTILLA_DATA_DIR: path };
    return new ProcessUnderTest(path, [programs.node, ...argumentsOf(port, shared)], {
      environment,
      logPath: `${path}.log`,
    });
  });
}

async function flotilla(...args: string[]): Promise<string> {
  const command = new ProcessUnderTest('flotilla', [programs.flotilla, '--scheduler', addresses, ...args]);
  const { code, errors, output } = await command.ended;
  if (code !== 0) throw new Error(errors);
  return output.toString();
}

function untilStatusSays(line: string): Promise<void> {
  return expect.poll(() => flotilla('status'), patience).toContain(line);
}

// Only Linux has further addresses on loopback.
test.runIf(process.platform === 'linux')(
  'any of three hosts with three nodes each can be killed',
  { timeout: 900_000 },
  async () => {
    const directory = await mkdtemp(join(tmpdir(), 'flotilla-hosts-'));
    const nodes = new Map(hosts.map((host) => [host, startHost(host, directory)]));
    const kill = (host: number) => Promise.all(nodes.get(host)!.map((node) => node.stop('SIGKILL')));
    onTestFinished(async ({ task }) => {
      await Promise.all(hosts.map(kill));
      if (task.result?.state === 'fail') process.stderr.write(`the nodes' logs are in ${directory}\n`);
      else await rm(directory, { recursive: true, force: true });
    });
    await untilStatusSays(anyHost);
    const db = await (await importPackage()).connect(addresses, { timeoutMs: 60_000 });
    onTestFinished(() => db.close());
    // Balance is to go by the sizes of regions, however full this machine's disk is.
    await flotilla('scheduler', 'set', 'highSpaceRatio=1', 'lowSpaceRatio=1');
    const { id } = JSON.parse(await flotilla('region', 'show', '--key', '1', '--json'));
    await flotilla('region', 'split', String(id), ...'123456789', '--wait');
    const writer = new SteadyWriter(db);
    const storesWithRegions = async () => {
      const { stores } = JSON.parse(await flotilla('status', '--json')) as { stores: { regions: number }[] };
      return stores.filter(({ regions }) => regions > 0).length;
    };
    // Balance leaves a difference of two regions alone, so one node of a host may stay empty.
    await expect.poll(storesWithRegions, patience).toBeGreaterThanOrEqual(6);

    for (const host of hosts) {
      await untilStatusSays(anyHost);
      await flotilla('store', 'safe-to-stop', ...ports.map((port) => `${network}.${host}:${port}`), '--wait');
      await kill(host);
      const before = writer.count;
      await expect.poll(() => writer.count, patience).toBeGreaterThan(before + 20);
      await untilStatusSays('hosts: none of 3 can be lost');
      nodes.set(host, startHost(host, directory));
    }
    await untilStatusSays(anyHost);
    expect(await writer.finish()).toEqual([]);
    // A put that was on its way to a node when that was killed has an unknown outcome. No other may fail.
    expect(writer.failures.filter((message) => !message.includes('may or may not have been applied'))).toEqual([]);
  },
);
