// How `has` and `record` divide into tests of elements. The comparisons themselves are those of `txn-format`.
import { type Condition, isRecord, type PathCondition, valueReaders } from '@flotilla/txn-format';

/** A condition that holds if an element of its field meets another. */
export type InnerCondition = Extract<PathCondition, { readonly op: 'has' | 'record' }>;

/** Whether a condition is a `has` or a `record`. */
export function isInner(condition: PathCondition): condition is InnerCondition {
  return condition.op === 'has' || condition.op === 'record';
}

/** The parts of a condition that have a path, without those inside them. */
export function testsIn(condition: Condition): PathCondition[] {
  return 'path' in condition ? [condition] : [condition.of].flat().flatMap(testsIn);
}

/** The most comparisons that a condition makes for one element. */
export function comparisonsIn(condition: Condition): number {
  return testsIn(condition).reduce((sum, part) => sum + (isInner(part) ? Math.max(1, comparisonsIn(part.of)) : 1), 0);
}

/** A field that is no array counts as one element. */
export function elementsOf(found: unknown): readonly unknown[] {
  return Array.isArray(found) ? found : [found];
}

/** Whether an element can meet the inner condition at all. */
export function takesElement(op: InnerCondition['op'], element: unknown): boolean {
  return op === 'has' ? element !== undefined : isRecord(element);
}

/** Makes the function that returns what a part of an inner condition finds in an element. Only another `has` looks into one that is an array. */
export function readerOfPart(
  op: InnerCondition['op'],
  part: { readonly op?: string; readonly path: string },
): (element: unknown) => unknown {
  if (op === 'record' || part.path !== '' || part.op === 'has') return valueReaders(part.path);
  return (element) => (Array.isArray(element) ? [element] : element);
}
