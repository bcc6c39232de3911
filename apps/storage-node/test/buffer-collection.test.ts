import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

const module = new URL('../src/buffer-collection.ts', import.meta.url).href;
const program = `
  import { setImmediate } from 'node:timers/promises';
  import { collectBuffersYoung } from '${module}';
  collectBuffersYoung();
  globalThis.heap = Array.from({ length: 400_000 }, (_, at) => ({ at, text: 'x' + at }));
  const underWay = [];
  for (let at = 0; at < 10_000; at += 1) {
    underWay[at % 150] = Buffer.allocUnsafe(200_000);
    if (at % 10 === 0) await setImmediate();
  }`;

test('2 GB of short-lived buffers need far fewer than a full collection for each 64 MiB', async () => {
  const flags = ['--trace-gc', '--input-type=module', '--eval', program];
  const { stderr, stdout } = await promisify(execFile)(process.execPath, flags);
  expect(stderr).toBe('');
  expect(stdout.split('Mark-Compact').length - 1).toBeLessThan(10);
});
