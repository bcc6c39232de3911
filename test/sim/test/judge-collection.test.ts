import { HistoryRecorder, isPassed, type Json } from '@flotilla/test-harness';
import { expect, it } from 'vitest';
import { judgeCollection } from '../src/collections/judge-collection.ts';

/** A call that ends before the next begins, 10 ms later. */
type Step = readonly [op: string, key: string, input: Json, output: Json | 'fail' | 'info'];

/** The checks that fail. */
function failing(...steps: readonly Step[]): string[] {
  let nowMs = 0;
  const history = new HistoryRecorder({ monotonicMs: () => nowMs, wallMs: () => 0 });
  for (const [process, [op, key, input, output]] of steps.entries()) {
    const call = history.invoke(process, op, key, input);
    if (output === 'fail' || output === 'info') call[output]();
    else call.ok(output);
    nowMs += 10;
  }
  const verdicts = judgeCollection(history.operations()).filter((verdict) => !isPassed(verdict));
  return verdicts.map(({ checker }) => checker.replace('collection ', ''));
}

const [a, b, counter, mortal] = ['0/r/a', '1/r/b', '2/n/0', '3/t/0'];
const write = (key: string, value: string, version: string): Step => ['write', key, { value }, version];
const read = (key: string, value: string, version: string): Step => ['read', key, null, { value, version }];
const absent = (key: string): Step => ['read', key, null, null];
const remove = (key: string): Step => ['remove', key, null, null];
const add = (by: number, output: number | 'fail' | 'info'): Step => ['increment', counter, by, output];
const told = (report: Json, watcher = 'watcher'): Step => ['watch', watcher, null, report];
const current = (version: string, watcher?: string) => told({ type: 'current', version }, watcher);
const put = (key: string, value: string, version: string) => told({ type: 'put', key, value, version });
const deleted = (key: string, version: string, watcher?: string) => told({ type: 'delete', key, version }, watcher);
const scan = (version: string, entries: Json): Step => ['scan', '', null, { version, entries }];
const brief: Step = ['write', mortal, { value: 'x', ttlMs: 20 }, '1'];

it.each<[string, Step[]]>([
  [
    'a watch that follows',
    [
      current('0'),
      write(a, 'x', '1'),
      put(a, 'x', '1'),
      remove(a),
      deleted(a, '2'),
      write(b, 'y', '3'),
      put(b, 'y', '3'),
      current('4'),
    ],
  ],
  ['a watch that lags', [current('0'), write(a, 'x', '1'), scan('2', { [a]: { value: 'x', version: '1' } })]],
  [
    'a watch that is reset',
    [current('0'), write(a, 'x', '1'), remove(a), told({ type: 'reset', version: '3' }), current('3'), current('4')],
  ],
  ['increments of unknown outcome', [add(1, 'info'), add(4, 'info'), add(16, 20), read(counter, '21', '1')]],
  ['a key that expires in time', [brief, read(mortal, 'x', '1'), absent(mortal)]],
])('passes %s', (_, steps) => expect(failing(...steps)).toEqual([]));

it.each<[string, string, Step[]]>([
  ['registers', 'a stale read', [write(a, 'x', '1'), write(a, 'y', '2'), read(a, 'x', '1')]],
  ['registers', 'a condition that is ignored', [write(a, 'x', '1'), ['swap', a, { value: 'y', expected: null }, '2']]],
  ['counters', 'an increment of unknown outcome that counts twice', [add(1, 'info'), add(4, 'info'), add(16, 18)]],
  ['counters', 'a lost increment', [add(1, 1), add(4, 4)]],
  ['counters', 'a failed increment that counts', [add(1, 'fail'), add(4, 5)]],
  ['counters', 'a counter that goes back', [add(1, 1), absent(counter)]],
  ['expiry', 'a read after the expiry', [brief, ['read', mortal, null, { value: 'x', version: '1', leftMs: -1 }]]],
  ['expiry', 'a read after the time to live', [brief, absent(a), absent(a), read(mortal, 'x', '1')]],
  ['expiry', 'a key that goes early', [brief, absent(mortal)]],
  ['expiry', 'a key that comes back', [write(mortal, 'x', '1'), absent(mortal), read(mortal, 'x', '1')]],
  ['versions', 'a later write with a lower version', [write(a, 'x', '2'), write(b, 'y', '1')]],
  ['versions', 'a write that is applied twice', [write(a, 'x', '1'), read(a, 'x', '2')]],
  ['versions', 'a change that was rolled back', [current('0'), write(a, 'x', 'fail'), put(a, 'x', '1')]],
  ['watches', 'a missed write', [current('0'), write(a, 'x', '1'), current('2')]],
  [
    'watches',
    'half a batch of unknown outcome',
    [current('0'), write(a, 'x', 'info'), write(b, 'x', 'info'), put(a, 'x', '1'), current('2')],
  ],
  [
    'watches',
    'a missed deletion',
    [current('0'), write(a, 'x', '1'), put(a, 'x', '1'), remove(a), write(b, 'y', '3'), put(b, 'y', '3'), current('4')],
  ],
  [
    'watches',
    'a deletion that only another watch reports',
    [current('0'), current('0', 'other'), deleted(a, '1', 'other'), current('2')],
  ],
  [
    'watches',
    'a copy that differs from a scan',
    [write(a, 'x', '1'), current('2'), scan('3', { [a]: { value: 'x', version: '1' } }), current('4')],
  ],
  ['watches', 'a repeated change', [current('0'), write(a, 'x', '1'), put(a, 'x', '1'), put(a, 'x', '1')]],
  ['watches', 'a change behind the watermark', [current('2'), write(a, 'x', '1'), put(a, 'x', '1')]],
])('the check of %s convicts %s', (check, _, steps) => expect(failing(...steps)).toEqual([check]));
