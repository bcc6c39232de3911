import { randomBytes } from 'node:crypto';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type FlowController,
  MemoryDisk,
  MemoryEngine,
  openClassicLevelEngine,
  type WriteFlow,
} from '@flotilla/engine';
import { openRaftStore } from '@flotilla/raftstore';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { MockScheduler } from '@flotilla/scheduler-client';
import { errorOf, headerOf, InProcessNetwork, putCommand, TestCluster, type TestNode } from '@flotilla/test-harness';
import { describe, expect, it, onTestFinished } from 'vitest';
import { until } from '../../../../packages/test-harness/test/until.ts';

const mib = 1024 * 1024;

/** The debt of a database whose compactions read 1 MiB a second without paying any of it. */
class SetDebt implements WriteFlow {
  debt = { levelZeroTables: 0, debtBytes: 0, roomBytes: 13 * mib, writeBufferBytes: mib, compactedBytes: 0 };
  #controller: FlowController | undefined;

  control(controller: FlowController | undefined): void {
    this.#controller = controller;
  }

  /** Called with every tick of 50 ms. */
  refresh(): void {
    this.debt = { ...this.debt, compactedBytes: this.debt.compactedBytes + mib / 20 };
    this.#controller?.measured(this.debt);
  }

  /** The engine passes each write through this. */
  follow(_batch: unknown, written: Promise<void>): Promise<void> {
    return written;
  }

  /** With 1 MiB of room, this allows 64 KiB a second. */
  fallBehind(): void {
    this.debt = { ...this.debt, levelZeroTables: 12, debtBytes: 4 * mib, roomBytes: mib };
  }

  catchUp(): void {
    this.debt = { ...this.debt, levelZeroTables: 0, debtBytes: 0, roomBytes: 13 * mib };
  }
}

async function startWithDebtOnFollower() {
  const cluster = await TestCluster.start(3);
  await cluster.put('k', 'v');
  const leader = await cluster.awaitLeader();
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  const flow = new SetDebt();
  await cluster.stop(follower);
  const reopen = async (): Promise<void> => {
    // A restart makes a new engine, which has to have its debt before the store opens.
    const open = cluster.open.bind(cluster);
    cluster.open = (node) => open(Object.assign(node, { kvEngine: Object.assign(node.kvEngine, { flow }) }));
    await cluster.restart(follower);
  };
  return { cluster, leader, follower, flow, reopen };
}

describe('a follower whose compactions lag behind', () => {
  it("slows its leader's writes down, and no read, until it has caught up", async () => {
    const { cluster, flow, follower, leader, reopen } = await startWithDebtOnFollower();
    await reopen();
    flow.fallBehind();
    await cluster.sleep(1_000);
    await cluster.put('first', 'v');
    await cluster.sleep(100);
    const header = headerOf(cluster.regionOn(leader));
    const errors: unknown[] = [];
    for (let number = 0; number < 200; number += 1) {
      leader.store!.submit!(putCommand(header, `${number}`, 'x'.repeat(1_000)), (result) =>
        errors.push(errorOf(result)),
      );
    }
    await cluster.sleep(1_000);
    expect(errors.length).toBeGreaterThan(50);
    expect(errors.length).toBeLessThan(90);
    expect(await cluster.get('first')).toBe('v');
    expect(errors.length).toBeLessThan(100);
    expect(leader.store!.metrics().pacedWriteBytes).toBeGreaterThan(100_000);
    expect(follower.store!.metrics()).toMatchObject({ levelZeroTables: 12, compactionDebtBytes: 4 * mib });
    flow.catchUp();
    await cluster.sleep(300);
    expect(errors).toEqual(new Array(200).fill(undefined));
    await cluster.close();
  });

  it('leaves the backlog of its downtime in the log while level 0 is nearly full', async () => {
    const { cluster, flow, follower, reopen } = await startWithDebtOnFollower();
    for (let number = 0; number < 4; number += 1) await cluster.put(`${number}`, 'x'.repeat(600_000));
    flow.fallBehind();
    await reopen();
    await cluster.sleep(2_000);
    expect(cluster.valueOn(follower, '0')).toBeUndefined();
    expect(follower.store!.metrics().applyQueueBytes).toBeLessThan(2_000_000);
    flow.catchUp();
    await cluster.until('the backlog is applied', () => cluster.valueOn(follower, '3') !== undefined);
    await cluster.sleep(100);
    expect(follower.store!.metrics().applyQueueBytes).toBe(0);
    await cluster.close();
  });
});

it('a store that is written to faster than LevelDB compacts never fills level 0', async () => {
  const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-flow-'));
  const kvEngine = await openClassicLevelEngine({ path: join(directory, 'kv'), writeBufferBytes: mib });
  const scheduler = new MockScheduler(runtime);
  const store = await openRaftStore({
    runtime,
    // The queues are as small as the write buffer, as they are by default.
    config: { tickIntervalMs: 10, maxApplyQueueBytes: mib, logGcIntervalMs: 100 },
    kvEngine,
    raftEngine: new MemoryEngine(new MemoryDisk()),
    transport: new InProcessNetwork(runtime.timers, runtime.random).transportOf(() => 0),
    schedulerClient: scheduler.createClient(),
    storeAddress: '127.0.0.1:1',
    snapshotDirectory: join(directory, 'snapshots'),
    taskWorkers: 'inline',
  });
  onTestFinished(async () => {
    await store.close();
    await kvEngine.close();
    await rm(directory, { recursive: true, force: true });
  });
  await until(() => store.metrics().leaders !== 0);
  const header = headerOf(store.status()[0]!.region!);
  const value = randomBytes(24 * 1024).toString('base64');
  const errors = new Set<unknown>();
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < 2_500) {
      next += 1;
      const key = (Math.imul(next, 2654435761) >>> 0).toString(16);
      errors.add(errorOf(await store.execute(putCommand(header, key, value))));
    }
  };
  await Promise.all(Array.from({ length: 8 }, write));
  expect([...errors]).toEqual([undefined]);
  const log = await readFile(join(directory, 'kv', 'LOG'), 'latin1');
  expect(log.split('Too many L0 files').length - 1).toBe(0);
  expect(store.metrics().pacedWrites).toBeGreaterThan(0);
});
