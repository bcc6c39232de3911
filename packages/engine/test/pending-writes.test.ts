import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type PendingOperation, PendingWrites } from '../src/pending-writes.ts';
import { OperationBatch } from '../src/write-batch.ts';

test('readers find the last operation of the unwritten batches, in any order of adding, reading and writing', async () => {
  const step = fc.tuple(fc.constantFrom('put', 'put', 'delete', 'read', 'written'), fc.integer({ min: 1, max: 3 }));
  const agrees = fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
    const pending = new PendingWrites();
    const unwritten: [number, number | undefined][] = [];
    for (const [position, [kind, number]] of steps.entries()) {
      const key = Uint8Array.of(number);
      if (kind === 'written') pending.written(unwritten.splice(0, number).length);
      else if (kind === 'read') {
        const found = pending.get(key);
        expect(found && [number, found.value?.[0]]).toEqual(unwritten.findLast(([one]) => one === number));
        const all = pending.within([{ start: new Uint8Array(0) }]).map((one) => [one.key[0], one.value?.[0]]);
        expect(all.sort()).toEqual([...new Map(unwritten)].sort());
      } else {
        unwritten.push([number, add(pending, key, kind === 'put' ? position : undefined)]);
      }
    }
  });
  await fc.assert(agrees, { seed: 1, numRuns: 300 });
});

test('batches of ascending pages are read like any other', async () => {
  const key = fc
    .tuple(fc.nat(2), fc.array(fc.nat(3), { maxLength: 2 }))
    .map(([first, rest]) => Buffer.of(first, ...rest));
  const page = fc.array(key, { minLength: 1, maxLength: 6 }).map((keys) => keys.sort(Buffer.compare));
  const step = fc.record({
    pages: fc.array(page, { maxLength: 3 }),
    written: fc.nat(1),
    from: key,
    to: fc.option(key),
  });
  const agrees = fc.property(fc.array(step, { maxLength: 8 }), fc.integer({ min: 1, max: 5 }), (steps, keysPerPage) => {
    const pending = new PendingWrites(keysPerPage);
    const unwritten: OperationBatch[] = [];
    const shown = ({ key, value }: PendingOperation) => [key.toHex(), value?.[0]] as const;
    let count = 0;
    for (const { from, pages, to, written } of steps) {
      pending.written(unwritten.splice(0, written).length);
      const batch = new OperationBatch();
      for (const one of pages.flat()) ++count % 4 === 0 ? batch.delete(one) : batch.put(one, Uint8Array.of(count));
      pending.add(batch);
      unwritten.push(batch);
      const model = new Map(unwritten.flatMap((one) => [...one].map(shown)));
      const inRange = [...model].filter(([hex]) => hex >= from.toHex() && (to === null || hex < to.toHex()));
      expect(
        pending
          .within([{ start: from, ...(to && { end: to }) }])
          .map(shown)
          .sort(),
      ).toEqual(inRange.sort());
      for (const one of [from, ...steps.flatMap((other) => other.pages.flat())]) {
        const found = pending.get(one);
        expect(found && shown(found)).toEqual([...model].find(([hex]) => hex === one.toHex()));
      }
    }
  });
  await fc.assert(agrees, { seed: 1, numRuns: 200 });
});

function add(pending: PendingWrites, key: Uint8Array, value: number | undefined): number | undefined {
  const batch = new OperationBatch();
  if (value === undefined) batch.delete(key);
  else batch.put(key, Uint8Array.of(value));
  if ((value ?? 0) % 3 === 1) batch.prepare();
  pending.add(batch);
  return value;
}
