import { expect, it } from 'vitest';
import { measureConsole } from '../src/console/suite.ts';

it('measures what each page of the console costs, and what is used while nobody looks', async () => {
  const lines: string[] = [];
  await measureConsole((line) => lines.push(line), { stores: 3, regions: 30, seconds: 0.2, minutes: 3 });
  const usage = 'node [\\d.]+ %, scheduler [\\d.]+ %';
  const look = `${usage}, [\\d.]+ KiB/s to the page; the first look takes \\d+ ms and \\d+ KiB`;
  expect(lines).toEqual([
    '30 regions on 3 stores; CPU of one core',
    expect.stringMatching(new RegExp(`^nobody looks {2}${usage}$`)),
    expect.stringMatching(new RegExp(`^At a glance {3}${look}$`)),
    expect.stringMatching(new RegExp(`^Regions {7}${look}$`)),
    expect.stringMatching(new RegExp(`^Why {11}${look}$`)),
    expect.stringMatching(new RegExp(`^nobody looks {2}${usage}$`)),
  ]);
});
