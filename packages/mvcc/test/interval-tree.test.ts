import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { IntervalTree } from '../src/commits/interval-tree.ts';

const name = fc.string({ unit: fc.constantFrom('a', 'b', 'c'), maxLength: 3 });

test('finds the ranges that hold a name, as ranges come and go', async () => {
  const step = fc.record({ from: name, to: name, removed: fc.option(fc.nat()), asked: name });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60, size: 'max' }), (steps) => {
      const tree = new IntervalTree<number>();
      const kept: { from: string; to: string; id: number; remove: () => void }[] = [];
      for (const [id, { asked, from, removed, to }] of steps.entries()) {
        kept.push({ from, to, id, remove: tree.add({ from, to }, id) });
        if (removed !== null && removed % 3 === 0) kept.splice(removed % kept.length, 1)[0]?.remove();
        const holding = kept.filter((range) => range.from <= asked && asked < range.to);
        expect(tree.at(asked).toSorted((one, other) => one - other)).toEqual(holding.map((range) => range.id));
      }
    }),
  );
});
