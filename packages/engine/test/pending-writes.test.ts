import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PendingWrites } from '../src/pending-writes.ts';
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

function add(pending: PendingWrites, key: Uint8Array, value: number | undefined): number | undefined {
  const batch = new OperationBatch();
  if (value === undefined) batch.delete(key);
  else batch.put(key, Uint8Array.of(value));
  if ((value ?? 0) % 3 === 1) batch.prepare();
  pending.add(batch);
  return value;
}
