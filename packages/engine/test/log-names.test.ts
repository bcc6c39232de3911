import { expect, test } from 'vitest';
import { LogEngine } from '../src/log/log-engine.ts';
import { encodeSegmentHeader } from '../src/log/log-format.ts';
import { MemoryLogDisk } from '../src/log/memory-log-disk.ts';
import { segmentName } from '../src/log/segment.ts';

test('a write survives a power cut in a segment whose name the process before had not synced', async () => {
  const disk = new MemoryLogDisk();
  const files = disk.openFiles();
  await files.create(segmentName(1)).write(encodeSegmentHeader({ number: 1, salt: 1 }), 0);
  files.close();
  const log = new LogEngine(disk);
  const batch = log.batch();
  batch.put(Uint8Array.of(1), Uint8Array.of(2));
  await log.write(batch, { sync: true });
  disk.crash();
  expect(new LogEngine(disk).getSync(Uint8Array.of(1))?.[0]).toBe(2);
});

test('a simulated disk keeps the names of a sync that has overtaken another', async () => {
  const disk = new MemoryLogDisk();
  const files = disk.openFiles();
  let release = (): void => {};
  const held = new Promise<undefined>((resolve) => {
    release = () => resolve(undefined);
  });
  disk.faults = { sync: () => held };
  const slow = files.syncNames();
  disk.faults = {};
  files.create('later');
  await files.syncNames();
  release();
  await slow;
  disk.crash();
  expect(disk.openFiles().names()).toEqual(['later']);
});
