import { expect, test } from 'vitest';
import { type Call, History, type Need, never, type Read, Run, type View } from '../src/everything/history.ts';
import { judge } from '../src/everything/judge.ts';
import type { Place } from '../src/everything/query.ts';

const circumstances = { soonMs: 100, lockTtlMs: 10, hasTrueClocks: true, hasCollected: false, lastingIndexes: [] };
const versionOf = (number: number) => String(number).padStart(32, '0');

/** A history whose calls follow each other by a millisecond, unless they are ended by hand. */
function record() {
  const time = { ms: 0 };
  const history = new History(() => time.ms++);
  const begin = (client: string, view: View = { type: 'snapshot' }, needs: Need[] = ['calm']) => {
    const run = new Run();
    const call: Call = {
      ...{ client, view, needs, kind: 'call', footprint: ['items'], takesLocks: false },
      ...{ began: history.now(), runs: [run], ended: never, outcome: 'unknown' },
    };
    history.calls.push(call);
    return { run, end: (outcome: Call['outcome'] = 'ok') => Object.assign(call, { outcome, ended: history.now() }) };
  };
  const keep = (place: Place, id: number | undefined, version: number) => {
    const type = id === undefined ? 'delete' : 'put';
    const value = id === undefined ? undefined : { id };
    const report = { at: history.now(), type, place, value, previous: undefined, version: versionOf(version) } as const;
    history.changes.push(report);
    return report;
  };
  /** Puts the item `id` under each of the keys, and has the database keep those of `kept` at a version. */
  const put = (client: string, keys: string, id: number, { version = id, kept = keys, outcome = 'ok' } = {}) => {
    const { end, run } = begin(client);
    for (const [at, key] of [...keys].entries()) {
      run.writes.push({ type: 'put', place: `items/${key}`, value: { id: id + 100 * at } });
      if (kept.includes(key)) keep(`items/${key}`, id + 100 * at, version);
    }
    end(outcome as Call['outcome']);
    return run;
  };
  const readOf = (found: Record<string, number | undefined>): Read => ({
    query: { type: 'keys', places: Object.keys(found).map((key): Place => `items/${key}`) },
    answer: Object.entries(found).flatMap(([key, id]) =>
      id ? [{ place: `items/${key}` as const, value: { id } }] : [],
    ),
    afterWrites: 0,
    holdsAtCommit: false,
  });
  const read = (client: string, found: Record<string, number | undefined>, view?: View) => {
    const { end, run } = begin(client, view);
    run.reads.push(readOf(found));
    end();
  };
  return { begin, history, keep, put, read, readOf, time };
}

type Play = (recorder: ReturnType<typeof record>) => unknown;
const nearby: View = { type: 'nearby', maxStaleMs: 50 };

function verdictOn(play: Play): string {
  const recorder = record();
  play(recorder);
  try {
    judge(recorder.history, circumstances);
    return 'right';
  } catch (error) {
    return (error as Error).message;
  }
}

const cases: [string, RegExp, Play][] = [
  [
    'a snapshot with the last write',
    /^right/,
    ({ put, read }) => [put('A', 'x', 1), put('A', 'x', 2), read('B', { x: 2 })],
  ],
  [
    'a snapshot without it',
    /^stale read/,
    ({ put, read }) => [put('A', 'x', 1), put('A', 'x', 2), read('B', { x: 1 })],
  ],
  ['a later write with a lower version', /^version/, ({ put }) => [put('A', 'x', 2), put('B', 'y', 1)]],
  [
    'a read of a write that began later',
    /^read of the future/,
    ({ put, read }) => [read('B', { x: 1 }), put('A', 'x', 1)],
  ],
  ['an acknowledged write that is gone', /^lost write/, ({ put }) => put('A', 'x', 1, { kept: '' })],
  [
    'a write of unknown outcome that is gone',
    /^right/,
    ({ put }) => put('A', 'x', 1, { kept: '', outcome: 'unknown' }),
  ],
  ['a failed write that is there', /failed for certain/, ({ put }) => put('A', 'x', 1, { outcome: 'failed' })],
  ['half a transaction in the database', /lacks the put of items\/y/, ({ put }) => put('A', 'xy', 1, { kept: 'x' })],
  [
    'a write that is there twice',
    /again/,
    ({ keep, put }) => [put('A', 'x', 1), put('A', 'x', 2), keep('items/x', 1, 3)],
  ],
  [
    'a deletion that nobody has called',
    /no call/,
    ({ keep, put }) => [put('A', 'x', 1), keep('items/x', undefined, 2)],
  ],
  [
    'half a transaction in a snapshot',
    /^torn read/,
    ({ put, read }) => [put('A', 'xy', 1, { outcome: 'unknown' }), read('B', { x: 1, y: undefined })],
  ],
  [
    'a get that falls behind what another get has shown',
    /^stale read/,
    ({ put, read }) => [
      put('A', 'x', 1, { outcome: 'unknown' }),
      read('B', { x: 1 }, { type: 'key' }),
      read('C', { x: undefined }, { type: 'key' }),
    ],
  ],
  [
    'a nearby read within its bound',
    /^right/,
    ({ put, read }) => [put('A', 'x', 1), read('B', { x: undefined }, nearby)],
  ],
  [
    'a nearby read beyond its bound',
    /^stale read/,
    ({ put, read, time }) => [put('A', 'x', 1), Object.assign(time, { ms: 60 }), read('B', { x: undefined }, nearby)],
  ],
  [
    'a nearby read without its own write',
    /^stale read/,
    ({ put, read }) => [put('A', 'x', 1), read('A', { x: undefined }, nearby)],
  ],
  [
    'a nearby read without what came before a write that its client has seen',
    /^stale read/,
    ({ put, read }) => [put('A', 'x', 1), put('A', 'y', 2), read('B', { y: 2 }), read('B', { x: undefined }, nearby)],
  ],
  [
    'an update that is lost',
    /^stale read.*without a conflict/,
    ({ begin, keep, put, readOf }) => {
      const { end, run } = begin('A');
      put('B', 'x', 1);
      run.reads.push(readOf({ x: undefined }));
      run.writes.push({ type: 'put', place: 'items/x', value: { id: 2 } });
      keep('items/x', 2, 2);
      end();
    },
  ],
  [
    'a watch that leaves a change out',
    /^watch.*left out/,
    ({ history, put }) => {
      const [began, range] = [history.now(), { type: 'range', start: 'items/', end: 'items/~' } as const];
      for (const id of [1, 2]) put('A', 'x', id);
      history.watches.push({
        client: 'B',
        ranges: [range],
        after: versionOf(0),
        hasPrevious: false,
        began,
        reports: history.changes.slice(1),
      });
    },
  ],
  ['a job that never runs', /^jobs/, ({ put }) => put('A', 'x', 1).jobs.push('job')],
  [
    'a job of a transaction that has failed',
    /^jobs/,
    ({ history, put }) => [
      put('A', 'x', 1, { kept: '', outcome: 'failed' }).jobs.push('job'),
      history.jobStarts.push({ id: 'job', at: history.now() }),
    ],
  ],
];

test.each(cases)('%s: %s', (_, verdict, play) => {
  expect(verdictOn(play)).toMatch(verdict);
});

test.each([
  ['aside', /^liveness/],
  ['calm', /^right/],
] as const)('a slow call that needs calm, while %s is not to be had: %s', (need, verdict) => {
  const play: Play = ({ begin, history, time }) => {
    history.beginOutage(need);
    const { end } = begin('A');
    time.ms += 200;
    end();
  };
  expect(verdictOn(play)).toMatch(verdict);
});
