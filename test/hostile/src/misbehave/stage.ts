import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createRawClient } from '@flotilla/client';
import { kvrpcpb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { findFreePorts, ProcessUnderTest, waitUntil } from '@flotilla/test-harness';
import { largeApp, largeKey, type Scene } from './misbehaviour.ts';

/** A server and the call by which a well-behaved client measures it. */
export interface Victim {
  readonly server: ProcessUnderTest;
  call(): Promise<unknown>;
}

/** Starts a node and a discovery node with some large answers, runs `work`, and ends both. */
export async function withStage<T>(
  runtime: Runtime,
  work: (scene: Scene, victims: { readonly node: Victim; readonly discovery: Victim }) => Promise<T>,
): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-misbehave-'));
  const [nodePort = 0, discoveryPort = 0, httpPort, schedulerPort] = await findFreePorts(4);
  const at = (port: number | undefined): string => `127.0.0.1:${port}`;
  const addresses = ['--listen', at(nodePort), '--http', at(httpPort), '--scheduler-listen', at(schedulerPort)];
  const node = new ProcessUnderTest('the node', [
    appOf('storage-node/bin/flotilla-node.js'),
    '--data-dir',
    directory,
    ...addresses,
  ]);
  const discovery = new ProcessUnderTest('discovery', [
    appOf('discovery/bin/flotilla-discovery.js'),
    '--listen',
    at(discoveryPort),
  ]);
  const ask = async (port: number | undefined, path: string, body?: string | URLSearchParams): Promise<boolean> => {
    const response = await fetch(`http://${at(port)}${path}`, body === undefined ? {} : { method: 'POST', body });
    await response.arrayBuffer();
    return response.ok;
  };
  const closing: (() => Promise<void>)[] = [];
  try {
    const value = Buffer.alloc(1_000_000, 'x');
    const pair = JSON.stringify({ key: btoa(largeKey), value: value.toString('base64') });
    await waitUntil('the node to take a put', () => ask(nodePort, '/v3/kv/put', pair));
    for (let count = 0; count < 200; count += 1) {
      const instance = {
        appid: largeApp,
        env: 'dev',
        zone: 'zone01',
        status: '1',
        hostname: `host-${count}`,
        addrs: 'http://a',
      };
      await waitUntil('discovery to take an instance', () =>
        ask(discoveryPort, '/discovery/register', new URLSearchParams(instance)),
      );
    }
    const schedulerClient = await GrpcSchedulerClient.connect({ endpoints: [at(nodePort)], runtime });
    const client = createRawClient({ schedulerClient, runtime });
    closing.push(
      () => client.close(),
      () => schedulerClient.close(),
    );
    await client.put(Buffer.from(largeKey), value);
    const found = await schedulerClient.getRegion(Buffer.from(`r${largeKey}`));
    const context = kvrpcpb.Context.create({
      regionId: found?.region.id ?? 0,
      regionEpoch: found?.region.regionEpoch,
      peer: found?.leader,
    });
    const { clusterId } = schedulerClient;
    const scene = {
      nodePort,
      discoveryPort,
      clusterId,
      context: Buffer.from(kvrpcpb.Context.encode(context)).toString('base64'),
    };
    const key = Buffer.from('measured');
    return await work(scene, {
      node: { server: node, call: () => client.put(key, key).then(() => client.get(key)) },
      discovery: { server: discovery, call: () => ask(discoveryPort, '/discovery/nodes') },
    });
  } finally {
    for (const close of closing) await close();
    await Promise.all([node.stop('SIGKILL'), discovery.stop('SIGKILL')]);
    await rm(directory, { recursive: true, force: true });
  }
}

function appOf(path: string): string {
  return fileURLToPath(new URL(`../../../../apps/${path}`, import.meta.url));
}
