import { expect, test } from 'vitest';
import { DiskWait, DiskWork } from '../src/disk-work.ts';

/** A wait whose event loop has `turns` turns before each tick. */
function watch(work: DiskWork) {
  let deferred: (() => void)[] = [];
  const wait = new DiskWait({ defer: (callback) => void deferred.push(callback) }, 100);
  return (ticks: number, turns = 20): number => {
    for (let tick = 0; tick < ticks; tick += 1) {
      for (let turn = 0; turn < turns; turn += 1) {
        const due = deferred;
        deferred = [];
        for (const callback of due) callback();
      }
      wait.tick(work);
    }
    return wait.ms;
  };
}

test('the wait lasts for as long as an operation hangs, whatever others do', () => {
  const work = new DiskWork();
  const pass = watch(work);
  const hung = work.begin();
  expect(pass(4)).toBe(300);
  work.end(work.begin());
  expect(pass(1)).toBe(400);
  work.end(hung);
  expect(pass(1)).toBe(0);
});

test('a disk that is always at work, and quick, is not waited for', () => {
  const work = new DiskWork();
  const pass = watch(work);
  for (let tick = 0; tick < 10; tick += 1) {
    const operation = work.begin();
    expect(pass(1)).toBe(0);
    work.end(operation);
  }
});

test('an event loop with a single turn for each tick is not taken for a slow disk', () => {
  const work = new DiskWork();
  work.begin();
  expect(watch(work)(9, 1)).toBe(100);
});
