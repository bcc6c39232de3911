import { flotillapb } from '@flotilla/protocol';
import { expect, test, vi } from 'vitest';
import { CommandBench } from './run-command.ts';

test.each([
  ['', 0],
  ['the archive lacks the writes since noon', 73],
])('archive stop with the problem %j ends with %i', async (problem, code) => {
  const bench = new CommandBench();
  const status = async () => flotillapb.ArchiveStatus.create({ url: 's3://bucket/shop', problem });
  vi.spyOn(bench.cluster, 'archiveCalls').mockResolvedValue({ status, stop: status, [Symbol.dispose]() {} } as never);
  expect(await bench.run('archive', 'stop')).toBe(code);
  expect(bench.terminal.errors).toContain(problem);
});
