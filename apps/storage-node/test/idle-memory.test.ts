import { SimulatedWorld } from '@flotilla/runtime';
import { expect, it } from 'vitest';
import { saveMemoryWhileIdle } from '../src/idle-memory.ts';

/** The flags that are set, with their seconds, in a process that uses the given share of a core in each second. */
async function flagsSet(v8Version: string, shares: readonly number[]): Promise<string[]> {
  const world = new SimulatedWorld(1);
  const flags: string[] = [];
  let usedMs = 5_000;
  const setV8Flag = (flag: string) => flags.push(`${world.nowMs / 1_000}: ${flag}`);
  saveMemoryWhileIdle({ v8Version, cpuMs: () => usedMs, setV8Flag }, world.createRuntime('n1').timers);
  for (const share of shares) {
    usedMs += share * 1_000;
    await world.advance(1_000);
  }
  return flags;
}

const idle = (seconds: number): number[] => Array.from({ length: seconds }, () => 0.03);

it('saves memory after six idle seconds, for half a minute or until work comes', async () => {
  expect(await flagsSet('13.6.233', [...idle(10), 1, ...idle(4), 1, ...idle(100)])).toEqual([
    '6: --memory-saver-mode',
    '12: --no-memory-saver-mode',
    '22: --memory-saver-mode',
    '52: --no-memory-saver-mode',
  ]);
});

it('sets no flag in the V8 of Node 20', async () => {
  expect(await flagsSet('11.3.244', idle(10))).toEqual([]);
});
