import { InvariantError } from '@flotilla/runtime';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { AcknowledgedPrefix } from '../../src/load/acknowledged-prefix.ts';
import { freshStart } from '../../src/load/resume-point.ts';

test('moves only over lines that are settled without a gap', () => {
  const prefix = new AcknowledgedPrefix(freshStart);
  const [first, second, third] = [1, 2, 3].map((number) => prefix.begin(number, number * 10));
  prefix.settle(second!, 'written');
  expect(prefix.state).toEqual(freshStart);
  expect(prefix.ahead).toBe(3);
  prefix.settle(first!, 'skipped');
  expect(prefix.state).toEqual({ line: 2, offset: 20, records: 1, skipped: 1 });
  prefix.settle(third!, 'blank');
  expect(prefix.state).toEqual({ line: 3, offset: 30, records: 1, skipped: 1 });
  expect(prefix.ahead).toBe(0);
  expect(() => prefix.settle(third!, 'blank')).toThrow(InvariantError);
});

test('is the longest settled prefix in whatever order thousands of lines settle', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(199), { minLength: 4_000, maxLength: 4_000 }), (picks) => {
      const prefix = new AcknowledgedPrefix(freshStart);
      const open: { number: number; ticket: ReturnType<AcknowledgedPrefix['begin']> }[] = [];
      const unsettled = new Set<number>();
      let begun = 0;
      for (const pick of picks) {
        begun += 1;
        open.push({ number: begun, ticket: prefix.begin(begun, begun * 10) });
        unsettled.add(begun);
        if (open.length < 50) continue;
        const [settled] = open.splice(pick % open.length, 1);
        prefix.settle(settled!.ticket, 'written');
        unsettled.delete(settled!.number);
        const [oldest] = unsettled;
        if (prefix.state.line !== (oldest ?? begun + 1) - 1) return false;
      }
      return prefix.state.records === prefix.state.line;
    }),
    { numRuns: 10 },
  );
});
