import { randomBytes } from 'node:crypto';
import { mkdtemp, open, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { metapb } from '@flotilla/protocol';
import { createMemoryLogger, createSystemRuntime } from '@flotilla/runtime';
import { OperatorClient } from '@flotilla/scheduler-client';
import { expect, onTestFinished } from 'vitest';
import { findFreePorts } from '../../../packages/test-harness/src/processes/free-ports.ts';
import { until } from '../../../packages/test-harness/test/until.ts';
import { type StorageNodeConfig, testStorageNodeConfig } from '../src/config.ts';
import { type StartOptions, startStorageNode } from '../src/start-storage-node.ts';
import type { StorageNode } from '../src/storage-node.ts';

/** The value of the key `ship`. It has no repetition, so that it stands in a compressed table as it is. */
export const value = 'Endurance/7Qz0pLx3Vb9KmW2';

/** Flips a bit wherever a file of the directory holds `text`, in place, as a disk would. */
export async function flipBitIn(directory: string, text: string, names = /\.log$/): Promise<void> {
  let found = 0;
  for (const name of (await readdir(directory)).filter((each) => names.test(each))) {
    const bytes = await readFile(join(directory, name));
    const at = bytes.indexOf(text);
    if (at === -1) continue;
    const file = await open(join(directory, name), 'r+');
    await file.write(Uint8Array.of(bytes[at]! ^ 1), 0, 1, at);
    await file.close();
    found += 1;
  }
  expect(found, `files of ${directory} that hold ${text}`).toBeGreaterThan(0);
}

/** Every file below a directory, with its content. */
export async function contentsOf(directory: string): Promise<Record<string, string>> {
  const names = await readdir(directory, { recursive: true });
  const read = async (name: string) => [name, await readFile(join(directory, name), 'base64').catch(() => '')];
  return Object.fromEntries(await Promise.all(names.map(read)));
}

/** Addresses that the system gives to nobody else while their node is down. */
async function freeAddresses(): Promise<Partial<StorageNodeConfig>> {
  const [listen = '', http = '', schedulerListen = ''] = (await findFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  return { listen, http, schedulerListen };
}

/** Real nodes in this process, each with a member of the scheduler, and with some keys. They end with the test. */
export class TestCluster {
  readonly logger = createMemoryLogger();
  readonly runtime = createSystemRuntime({ logger: this.logger });
  admin!: OperatorClient;
  readonly #root: string;
  readonly #nodes: StorageNode[] = [];
  readonly #configs: Partial<StorageNodeConfig>[] = [];
  readonly #ending = new AbortController();

  private constructor(root: string) {
    this.#root = root;
    onTestFinished(async () => {
      this.#ending.abort();
      await this.admin?.close();
      await Promise.all(this.#nodes.map((node) => node.close()));
      await rm(root, { recursive: true, force: true });
    });
  }

  static async start(count: number): Promise<TestCluster> {
    const cluster = new TestCluster(await mkdtemp(join(tmpdir(), 'flotilla-healing-')));
    for (let position = 0; position < count; position += 1) {
      const role = position === 0 ? {} : { join: cluster.node(0).addresses.grpc };
      cluster.#configs[position] = { ...role, ...(await freeAddresses()) };
      await cluster.restart(position);
    }
    const endpoints = cluster.#nodes.map(({ addresses }) => addresses.grpc);
    cluster.admin = await OperatorClient.connect({ endpoints, runtime: cluster.runtime });
    await until(() => cluster.#isReplicated());
    const client = cluster.node(0).createClient();
    await client.put(Buffer.from('ship'), Buffer.from(value));
    await Promise.all(Array.from({ length: 40 }, (_, n) => client.put(Buffer.from(`key ${n}`), randomBytes(1_000))));
    await client.close();
    await cluster.expectWhole();
    return cluster;
  }

  node(position: number): StorageNode {
    return this.#nodes[position]!;
  }

  path(position: number, ...names: readonly string[]): string {
    return join(this.#root, `node-${position}`, ...names);
  }

  /** Starts the node of a directory, at the addresses that it had. */
  async restart(
    position: number,
    options: Partial<StorageNodeConfig> = {},
    giveUp?: AbortSignal,
    more: StartOptions = {},
  ): Promise<StorageNode> {
    this.#configs[position] ??= await freeAddresses();
    const own = { dataDir: this.path(position), shutdownTimeoutMs: 300, ...this.#configs[position] };
    const config = { ...testStorageNodeConfig, ...own, ...options };
    const signal = giveUp ?? this.#ending.signal;
    this.#nodes[position] = await startStorageNode(config, this.runtime, { version: 'test', signal, ...more });
    return this.node(position);
  }

  async page(position: number, path: string): Promise<string> {
    return (await fetch(`http://${this.node(position).addresses.http}${path}`)).text();
  }

  /** The ids of the scheduler's members that vote and answer. */
  async voters(): Promise<number[]> {
    const members = await this.admin.listMembers();
    return members.filter(({ isAlive, isVoter }) => isAlive && isVoter).map(({ member }) => member?.memberId ?? 0);
  }

  /** Waits until every node has a voter of every region and has applied its log, and the scheduler has all its voters. */
  async expectWhole(): Promise<void> {
    await until(() => this.#isReplicated());
    await until(async () => (await this.voters()).length === (this.#nodes.length === 3 ? 3 : 1));
    const client = this.node(0).createClient();
    expect(Buffer.from((await client.get(Buffer.from('ship')))!).toString()).toBe(value);
    await client.close();
    await until(() => {
      const applied = this.#nodes.map(({ store }) => store.status().reduce((sum, each) => sum + each.appliedIndex, 0));
      return new Set(applied).size === 1;
    });
  }

  #isReplicated(): boolean {
    const storeIds = this.#nodes.map(({ storeId }) => storeId);
    const isVoter = ({ role, storeId }: metapb.Peer) => role === metapb.PeerRole.Voter && storeIds.includes(storeId);
    return this.#nodes.every(({ store }) => {
      const members = store.status().map(({ region }) => region?.peers ?? []);
      return members.length === 3 && members.every((peers) => peers.length === storeIds.length && peers.every(isVoter));
    });
  }
}
