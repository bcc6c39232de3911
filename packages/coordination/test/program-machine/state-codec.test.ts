import { expect, test } from 'vitest';
import { decodeState, encodeState } from '../../src/program-machine/replica/state-codec.ts';

test('a state comes back equal, and is then encoded to the same bytes', () => {
  const state = {
    numbers: [0, -0, 1.5, Number.NaN, Number.NEGATIVE_INFINITY, 2n ** 70n],
    others: [undefined, null, true, '', 'half \ud800', [[]], new Date(7), Uint8Array.of(1), Buffer.from('a'), /a/g],
    map: new Map<unknown, unknown>([[{ key: 1 }, new Set(['b', 'a'])]]),
    bare: Object.assign(Object.create(null), { z: 1, a: 2 }),
    odd: JSON.parse('{ "__proto__": { "a": 1 } }'),
  };
  const bytes = encodeState(state);
  const decoded = decodeState(bytes) as typeof state;
  expect(decoded).toStrictEqual(state);
  expect(Object.getPrototypeOf(decoded.bare)).toBe(null);
  expect(Object.keys(decoded.odd)).toEqual(['__proto__']);
  expect(encodeState(decoded)).toEqual(bytes);
});

test('an object that is held twice stays one, also in a long cycle', () => {
  interface Link {
    next?: Link;
  }
  const first: Link = {};
  let last = first;
  for (let links = 1; links < 20_000; links += 1) last = last.next = {};
  last.next = first;
  const decoded = decodeState(encodeState({ first, ends: new Set([last]) })) as { first: Link; ends: Set<Link> };
  expect([...decoded.ends][0]?.next === decoded.first).toBe(true);
});

test.each([
  [{ a: [1, { b: new URL('a:b') }] }, 'state.a[1].b: an instance of URL cannot be stored'],
  [{ a: new Map([['k', () => {}]]) }, 'state.a[0][1]: a function cannot be stored'],
  [{ a: new (class Heap extends Array {})() }, 'state.a: an instance of Heap cannot be stored'],
  [{ a: new Array(1) }, 'state.a[0]: a hole in an array cannot be stored'],
  [{ a: Object.assign(new Set(), { more: 1 }) }, 'state.a.more: such a property cannot be stored'],
])('what would come back changed is refused with its path', (state, message) => {
  expect(() => encodeState(state)).toThrow(message);
});
