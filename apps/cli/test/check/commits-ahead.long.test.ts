import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createCoordinationMachine, openLocalNode } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { createLocalStore } from '@flotilla/server/local-store';
import { createTransactionClient } from '@flotilla/transaction';
import { openTransactionStore } from '@flotilla/transaction/store';
import { expect, onTestFinished, test } from 'vitest';
import { CommandBench } from '../run-command.ts';

const dayMs = 86_400_000;

/** Stores an order's state, in a process whose clock is `leadMs` ahead. */
async function put(dataDirectory: string, state: string, leadMs: number): Promise<void> {
  const system = createSystemRuntime({ logger: silentLogger });
  const clock = { monotonicMs: () => system.clock.monotonicMs(), wallMs: () => system.clock.wallMs() + leadMs };
  const runtime = { ...system, clock };
  const node = await openLocalNode({ runtime, dataDirectory, machines: [createCoordinationMachine()] });
  const { schedulerClient, store } = node;
  const transactions = openTransactionStore({ store, schedulerClient, runtime });
  const localStore = createLocalStore(store, undefined, transactions);
  const client = createTransactionClient({ schedulerClient, runtime, localStore });
  await client.collection('orders').put('1042', state);
  await client.close();
  transactions.close();
  await node.close();
}

test.each(['current', 'stale'])(
  "a query of a closed directory sees a commit that is ahead of the clock, if the scheduler's mark is %s",
  async (mark) => {
    const root = await mkdtemp(join(tmpdir(), 'flotilla-ahead-'));
    onTestFinished(() => rm(root, { recursive: true }));
    const directory = join(root, 'data');
    await put(directory, 'packed', 0);
    await cp(join(directory, 'scheduler'), join(root, 'earlier'), { recursive: true });
    await put(directory, 'shipped', 30 * dayMs);
    if (mark === 'stale') {
      await rm(join(directory, 'scheduler'), { recursive: true });
      await cp(join(root, 'earlier'), join(directory, 'scheduler'), { recursive: true });
    }
    // A get takes the newest version at any timestamp, and a scan reads a snapshot.
    const bench = new CommandBench();
    bench.hasRealTime = true;
    expect(await bench.run('scan', '--in', 'orders', '--data-dir', directory), bench.terminal.errors).toBe(0);
    expect(bench.terminal.output).toContain('shipped');
  },
);
