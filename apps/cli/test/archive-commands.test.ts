import type { ArchiveSettings } from '@flotilla/archive/calls';
import { flotillapb } from '@flotilla/protocol';
import { expect, test, vi } from 'vitest';
import { CommandBench } from './run-command.ts';

const url = 's3://bucket/shop';
const dayMs = 86_400_000;

test('archive start changes what a running archive keeps only when it is told to', async () => {
  const bench = new CommandBench();
  let running: flotillapb.ArchiveStatus | undefined;
  const calls = {
    status: async () => running,
    async start({ keepMs }: ArchiveSettings) {
      running = flotillapb.ArchiveStatus.create({ url, keepMs });
      return running;
    },
    [Symbol.dispose]() {},
  };
  vi.spyOn(bench.cluster, 'archiveCalls').mockResolvedValue(calls as never);
  const keptDays: number[] = [];
  for (const flags of [[], ['--keep', '30d'], [], ['--keep', '1d']]) {
    expect(await bench.run('archive', 'start', url, ...flags)).toBe(0);
    keptDays.push((running?.keepMs ?? 0) / dayMs);
  }
  expect(keptDays).toEqual([7, 30, 30, 1]);
});
