import { expect, test } from 'vitest';
import { RecentReads } from '../src/values/recent-reads.ts';

test('the last 2 MiB of reads are remembered as copies, and much older ones are not', () => {
  const reads = new RecentReads();
  const bytes = Buffer.alloc(100_000);
  for (let at = 0; at < 50; at += 1) reads.note(Uint8Array.of(at), bytes.fill(at), 1);
  const contentOf = (at: number) => reads.contentOf(Uint8Array.of(at), () => true);
  expect([contentOf(0), contentOf(29)?.[0], contentOf(49)?.length]).toEqual([undefined, 29, 99_999]);
  reads.forget(Uint8Array.of(29));
  expect(contentOf(29)).toBeUndefined();
});
