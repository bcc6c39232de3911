import { firstCollectionProcess, judgeCollection } from '@flotilla/sim/collections';
import {
  checkFinalValues,
  checkRegister,
  checkSet,
  checkSnapshotIsolation,
  type Json,
  type Operation,
  type Verdict,
} from '@flotilla/test-harness';
import { finalProcess } from '../workload/process-number.ts';

const setOperations: ReadonlySet<string> = new Set(['add', 'read']);
const transaction = 'txn';

/** Runs the checkers on a history of registers, sets, transactions and a collection. `isRead` says that everything was read once more in the end. */
export function judgeHistory(all: readonly Operation[], isRead: boolean): Verdict[] {
  const operations = all.filter((one) => !isOfCollection(one));
  const registers = operations.filter(({ op }) => !setOperations.has(op) && op !== transaction);
  const sets = operations.filter(({ op }) => setOperations.has(op));
  const transactions = operations.filter(({ op }) => op === transaction);
  const verdicts = [
    checkRegister(registers),
    checkSet(sets),
    checkSnapshotIsolation(transactions),
    ...judgeCollection(all.filter(isOfCollection)),
  ];
  return isRead ? [...verdicts, checkFinalValues(registers, finalValues(registers))] : verdicts;
}

/** Whether a client or a watcher of the collection has recorded an operation. */
export function isOfCollection({ process }: Operation): boolean {
  return process >= firstCollectionProcess;
}

/** The value of each register in the final read. */
function finalValues(registers: readonly Operation[]): Map<string, Json> {
  const reads = registers.filter(
    ({ process, op, outcome }) => process >= finalProcess && op === 'get' && outcome === 'ok',
  );
  return new Map(reads.map(({ key, output }) => [key, output]));
}

/** When writes of raw keys were acknowledged, in ascending order, given when the history began. */
export function acknowledgements(operations: readonly Operation[], originMs: number): number[] {
  const others: ReadonlySet<string> = new Set(['get', 'read', transaction]);
  return operations
    .filter((one) => one.outcome === 'ok' && !others.has(one.op) && !isOfCollection(one))
    .map(({ returnedAtNs }) => originMs + returnedAtNs / 1e6)
    .sort((a, b) => a - b);
}
