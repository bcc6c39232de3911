import { expect, test } from 'vitest';
import { ReadTurns } from '../src/http2/read-turns.ts';

/** A thread on which each step of reading takes a tenth of a millisecond. */
function threadOf(...backlogs: number[]) {
  let nowMs = 0;
  let due: (() => void) | undefined;
  const timers = {
    after(_delayMs: number, callback: () => void) {
      due = callback;
      return { cancel() {} };
    },
    defer: (callback: () => void) => callback(),
  };
  const turns = new ReadTurns(timers, { monotonicMs: () => nowMs });
  const taken = backlogs.map(() => 0);
  for (const [at, backlog] of backlogs.entries()) {
    turns.add(() => {
      nowMs += 0.125;
      return ++taken[at]! < backlog;
    });
  }
  /** Lets time pass until the next turn, and tells whether there was one. */
  const turnAfter = (ms: number): boolean => {
    const read = due;
    due = undefined;
    nowMs += ms;
    read?.();
    return read !== undefined;
  };
  return { taken, turnAfter };
}

test('an idle thread takes only a few steps of a burst at a time', () => {
  const { taken, turnAfter } = threadOf(1_000);
  for (let turn = 0; turn < 10; turn += 1) turnAfter(1);
  expect(taken).toEqual([40]);
});

test('a busy thread reads for longer than it has worked, in equal parts, up to a limit', () => {
  const { taken, turnAfter } = threadOf(1_000, 1_000);
  turnAfter(5.9);
  expect(taken).toEqual([80, 80]);
  turnAfter(10_000);
  expect(taken).toEqual([280, 280]);
});

test('the turns end with the last backlog', () => {
  const { taken, turnAfter } = threadOf(3, 20);
  expect([turnAfter(100), turnAfter(100)]).toEqual([true, false]);
  expect(taken).toEqual([3, 20]);
});
