import type { StoreChannels } from '@flotilla/client';
import { metapb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { ArchiveCalls } from '../src/archive-calls.ts';

test('a node from before archives gives a plain refusal', async () => {
  const leader = metapb.Peer.create({ id: 3, storeId: 1 });
  const located = { region: metapb.Region.create({ id: 2, peers: [leader], regionEpoch: {} as never }), leader };
  const schedulerClient = { getRegion: async () => located, scanRegions: async () => [located] };
  const cause = Object.assign(new Error('12 UNIMPLEMENTED: unknown service'), { code: 12 });
  const channels = { attempt: async () => ({ type: 'refused', isInvalid: false, cause }), doubt() {}, close() {} };
  using calls = new ArchiveCalls({
    runtime: createSystemRuntime({ logger: silentLogger }),
    schedulerClient: schedulerClient as unknown as SchedulerClient,
    channels: channels as unknown as StoreChannels,
  });
  const refusal = { code: 'invalidSetting', message: expect.stringContaining('needs release 0.5 on every node') };
  await expect(calls.status({})).rejects.toMatchObject(refusal);
  await expect(calls.start({ url: '/archive', keepMs: 1_000 }, {})).rejects.toMatchObject(refusal);
});
