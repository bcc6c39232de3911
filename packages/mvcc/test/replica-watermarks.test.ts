import { kvrpcpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { ReplicaWatermarks } from '../src/nearby/replica-watermarks.ts';
import type { ReplicaView } from '../src/region-storage.ts';

const viewAt = (appliedIndex: number) => ({ appliedIndex }) as ReplicaView;

test('a watermark serves no replica that lacks its entry, even if an earlier replica of the store had that', async () => {
  const watermarks = new ReplicaWatermarks(1, {
    runtime: createSystemRuntime({ logger: silentLogger }),
    view: () => ({ type: 'done', value: viewAt(10) }),
    ask: async () => kvrpcpb.WatermarkResponse.create({ upTo: 7n, logIndex: 10 }),
  });
  watermarks.want(watermarks.nextRound);
  await watermarks.news();
  expect([9, 10, 8, 10].map((index) => watermarks.usableIn(viewAt(index))?.upTo)).toEqual([
    undefined,
    7n,
    undefined,
    7n,
  ]);
  watermarks.close();
});
