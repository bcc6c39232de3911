import type { Operation } from './operation.ts';

/**
 * Partitions a history by key; linearizability is local: a history has it when each key's part has it. Source: Herlihy & Wing 1990, theorem
 * 1.
 */
export function partitionByKey(operations: Iterable<Operation>): Map<string, Operation[]> {
  const parts = new Map<string, Operation[]>();
  for (const operation of operations) {
    parts.getOrInsert(operation.key, []).push(operation);
  }
  return parts;
}
