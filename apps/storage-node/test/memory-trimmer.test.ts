import { existsSync } from 'node:fs';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { keepMemoryTrimmed, ownMemory } from '../src/memory-trimmer.ts';

/** The most megabytes of a process with 200 MB in use, over ten minutes in which only a trim gives freed memory back. */
async function play(freedMbPerSecond: number, cores: number, canTrim = true): Promise<{ mb: number; trims: number }> {
  const world = new SimulatedWorld(1);
  const result = { mb: 0, trims: 0 };
  let trimmedAtMs = 0;
  const residentBytes = () => 200e6 + (world.nowMs - trimmedAtMs) * freedMbPerSecond * 1_000;
  const trim = () => {
    result.trims += 1;
    if (!canTrim) throw new Error('no such function');
    result.mb = Math.max(result.mb, residentBytes() / 1e6);
    trimmedAtMs = world.nowMs;
  };
  const memory = { residentBytes, trim, cpuMs: () => world.nowMs * cores };
  const trimmer = keepMemoryTrimmed(memory, world.createRuntime('node'));
  await world.advance(600_000);
  trimmer.cancel();
  return result;
}

test('a light load keeps the memory close to what is in use', async () => {
  const { mb, trims } = await play(0.5, 0.2);
  expect(trims).toBeGreaterThan(10);
  expect(mb).toBeLessThan(220);
});

test('memory that is freed just after a trim is given back, although the resident memory does not grow again', async () => {
  const world = new SimulatedWorld(1);
  let bytes = 200e6;
  const trim = () => {
    if (world.nowMs > 20_000) bytes = 200e6;
  };
  const trimmer = keepMemoryTrimmed({ residentBytes: () => bytes, trim, cpuMs: () => 0 }, world.createRuntime('node'));
  bytes = 300e6;
  await world.advance(60_000);
  trimmer.cancel();
  expect(bytes).toBe(200e6);
});

test('an idle node and a busy one trim nothing, and a C library that cannot is asked once', async () => {
  expect((await play(0, 0.02)).trims).toBe(0);
  expect((await play(5, 0.9)).trims).toBe(0);
  expect((await play(0.5, 0.2, false)).trims).toBe(1);
});

// Only glibc's loader has this file.
test.runIf(existsSync('/etc/ld.so.cache'))('glibc takes the call, without a diagnostic report', () => {
  const getReport = vi.spyOn(process.report, 'getReport');
  expect(ownMemory()?.trim).not.toThrow();
  expect(getReport).not.toHaveBeenCalled();
  expect(process.report.getReport).toBe(getReport);
  getReport.mockRestore();
});
