// These calls have a connection of their own, so no later attempt can use a connection that came too late for them.
import { flotillapb, raft_serverpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { queueBefore } from '../../test-harness/test/queue-before.ts';
import { GrpcTransport } from '../src/index.ts';
import { askNode } from '../src/scheduler/ask-node.ts';
import { testTransportConfig } from './test-config.ts';
import { startTestServer } from './test-server.ts';

const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });
const { signal } = new AbortController();

/** A store that takes each connection later than a caller waits for TCP. */
async function startSlowStore() {
  const { store, target } = await startTestServer({ snapshotIdleTimeoutMs: 240_000 }, 2);
  return { store, address: await queueBefore(Number(target.split(':')[1]), 3_200) };
}

test('a snapshot reaches a store that is slow to take connections', async () => {
  const { address, store } = await startSlowStore();
  const config = { ...testTransportConfig, snapshotTimeoutMs: 240_000 };
  const transport = new GrpcTransport({ clusterId: 7, config, runtime, resolve: async () => address });
  onTestFinished(() => transport.close());
  const { message } = raft_serverpb.RaftMessage.decode(Buffer.from([0x22, 0x00]));
  const offer = raft_serverpb.RaftMessage.create({ regionId: 4, toPeer: { id: 9, storeId: 2, role: 0 }, message });
  async function* files(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('data');
  }
  await transport.sendSnapshot(offer, files(), signal);
  expect(store.snapshots).toMatchObject([{ state: 'finished', bytes: Buffer.from('data') }]);
});

test('only a patient question gets the answer of a node that is slow to take connections', async () => {
  const { address } = await startSlowStore();
  const ask = (isPatient: boolean) => askNode(address, flotillapb.NodeCard.create(), runtime, signal, isPatient);
  // This store has no scheduler, so its answer is a refusal.
  expect(await Promise.all([ask(false), ask(true)])).toMatchObject([{ type: 'silent' }, { type: 'refused' }]);
});
