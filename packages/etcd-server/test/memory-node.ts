import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createCoordinationMachine, recordsOfDump } from '@flotilla/coordination/machine';
import { MemoryEngine } from '@flotilla/engine';
import type { coordinationpb } from '@flotilla/protocol';
import { MemorySnapshotDirectory, openRaftStore, type RaftStore } from '@flotilla/raftstore';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { LocalSchedulerClient, SchedulerCore } from '@flotilla/scheduler';
import { formatListenAddress } from '@flotilla/server';
import { until } from '../../test-harness/test/until.ts';
import type { EtcdServerOptions } from '../src/index.ts';
import { serveEtcd } from './readme-example.ts';

/** A store in memory that serves etcd's protocol. */
export interface MemoryNode {
  /** `host:port`. */
  readonly endpoint: string;
  readonly store: RaftStore;
  /** Replaces the server by a new one over the same store, and resolves with its endpoint. */
  serveAgain(): Promise<string>;
  close(): Promise<void>;
}

/** Starts a cluster of one and resolves once it answers; `dump` is what it begins with. */
export async function startMemoryNode(
  dump?: AsyncIterable<coordinationpb.DumpPiece>,
  more: Partial<EtcdServerOptions> = {},
): Promise<MemoryNode> {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const core = await SchedulerCore.open({ engine: new MemoryEngine(), runtime, config: { maxPeerCount: 1 } });
  const schedulerClient = new LocalSchedulerClient(core, runtime.timers);
  const store = await openRaftStore({
    runtime,
    kvEngine: new MemoryEngine(),
    raftEngine: new MemoryEngine(),
    transport: { send: () => 'unknownStore', sendSnapshot: () => Promise.reject(new Error('this node is alone')) },
    schedulerClient,
    storeAddress: '127.0.0.1:1',
    snapshotDirectory: new MemorySnapshotDirectory(runtime.clock),
    taskWorkers: 'inline',
    machines: [createCoordinationMachine()],
    firstData: dump === undefined ? undefined : recordsOfDump(dump),
  });
  const scratchDirectory = mkdtempSync(join(tmpdir(), 'flotilla-etcd-'));
  const serve = () => serveEtcd(store, schedulerClient, runtime, { scratchDirectory, ...more });
  let server = await serve();
  const endpoint = formatListenAddress(server.address);
  await until(async () => (await fetch(`http://${endpoint}/health`)).ok);
  return {
    endpoint,
    store,
    async serveAgain() {
      await server.close();
      server = await serve();
      return formatListenAddress(server.address);
    },
    async close() {
      await server.close();
      await store.close();
      await schedulerClient.close();
      await core.close();
      rmSync(scratchDirectory, { recursive: true, force: true });
    },
  };
}
