import type { Clock } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { CallObserver } from '../src/observe/call-observer.ts';
import { CallRecord, currentCall, withinCall } from '../src/observe/call-record.ts';

function manualClock() {
  let nowMs = 0;
  const pass = (ms: number): void => {
    nowMs += ms;
  };
  return { clock: { monotonicMs: () => nowMs } as Clock, pass };
}

const none = { admission: 0, lock: 0, commit: 0, leader: 0, scheduler: 0 };

test('each moment counts for one phase, and the waits that a store tells of leave the time of their request', () => {
  const { clock, pass } = manualClock();
  const record = new CallRecord(clock);
  pass(1);
  record.noteWaits('commit', 1);
  record.noteWaits('leader', 2);
  pass(10);
  record.noteStoreWait('admission', 3);
  record.noteStoreWait('lock', 2);
  record.noteWaits('lock', 1);
  pass(100);
  record.noteWaits('lock', -1);
  record.noteWaits('commit', -1);
  pass(20);
  // A store's figure cannot make a call longer than it was.
  record.noteStoreWait('admission', 1_000);
  record.end(undefined, 0);
  expect(record.spentMs).toEqual({ ...none, admission: 23, lock: 102, commit: 5 });
});

test('a call counts for the call around it until it ends, although its work goes on', () => {
  const { clock, pass } = manualClock();
  const outer = new CallRecord(clock);
  const inner = withinCall(outer, () => new CallRecord(clock));
  inner.noteWaits('leader', 1);
  inner.noteExamined(7);
  pass(5);
  inner.end('items', 2);
  pass(50);
  inner.noteWaits('leader', -1);
  inner.noteExamined(1);
  outer.noteWaits('leader', 1);
  pass(1);
  outer.end(undefined, 0);
  expect(withinCall(inner, currentCall)).toBeUndefined();
  expect(inner).toMatchObject({ spentMs: { ...none, leader: 5 }, examinedRows: 7 });
  expect(outer).toMatchObject({ spentMs: { ...none, leader: 6 }, examinedRows: 7, innerRows: 2 });
  expect([...(outer.collections ?? [])]).toEqual(['items']);
});

test('a call is slow from the threshold on, but not by the body of its loop or by a wait that it is meant for', async () => {
  const { clock, pass } = manualClock();
  const reported: string[] = [];
  const observer = new CallObserver({
    clock,
    meterOf: () => ({ record() {} }),
    slow: { thresholdMs: 100, report: ({ durationMs, operation }) => reported.push(`${operation} ${durationMs}`) },
  });
  const take = async (ms: number) => pass(ms);
  await observer.call(observer.operation('quick', {}), {}, take, undefined, [99]);
  await observer.call(observer.operation('slow', {}), {}, take, undefined, [100]);
  await observer.call(observer.operation('drained', {}), { waits: true }, take, undefined, [500]);
  async function* scan(msPerItem: number) {
    for (let left = 2; left > 0; left -= 1) yield await take(msPerItem);
  }
  for (const msPerItem of [49, 50]) {
    const items = observer.call(observer.operation('scan', {}), { kind: 'items' }, scan, undefined, [msPerItem]);
    for await (const _ of items as AsyncIterable<unknown>) pass(1_000);
  }
  expect(reported).toEqual(['slow 100', 'scan 2100']);
});
