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

/** Runs the checkers on a history of registers, sets and transactions. `isRead` says that everything was read once more in the end. */
export function judgeHistory(operations: readonly Operation[], isRead: boolean): Verdict[] {
  const registers = operations.filter(({ op }) => !setOperations.has(op) && op !== transaction);
  const sets = operations.filter(({ op }) => setOperations.has(op));
  const transactions = operations.filter(({ op }) => op === transaction);
  const verdicts = [checkRegister(registers), checkSet(sets), checkSnapshotIsolation(transactions)];
  return isRead ? [...verdicts, checkFinalValues(registers, finalValues(registers))] : verdicts;
}

/** The value of each register in the final read. */
function finalValues(registers: readonly Operation[]): Map<string, Json> {
  const reads = registers.filter(
    ({ process, op, outcome }) => process >= finalProcess && op === 'get' && outcome === 'ok',
  );
  return new Map(reads.map(({ key, output }) => [key, output]));
}

/** When writes of single keys were acknowledged, in ascending order, given when the history began. */
export function acknowledgements(operations: readonly Operation[], originMs: number): number[] {
  const others: ReadonlySet<string> = new Set(['get', 'read', transaction]);
  return operations
    .filter(({ op, outcome }) => outcome === 'ok' && !others.has(op))
    .map(({ returnedAtNs }) => originMs + returnedAtNs / 1e6)
    .sort((a, b) => a - b);
}
