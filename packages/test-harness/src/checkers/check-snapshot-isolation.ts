import { HistoryError } from '../history/history-error.ts';
import type { Json, Operation } from '../history/operation.ts';
import { type Verdict, type Violation, verdictOf } from './verdict.ts';

/*
 * Transactions append elements to lists and read whole lists, so that every read tells the order of all earlier appends of its key.
 * From these orders follow the dependencies: who overwrote whom (ww), who read from whom (wr), and who overwrote what somebody had
 * read (rw). Snapshot isolation is violated if and only if there is a cycle in which no two rw follow each other; what had returned
 * before something began counts as a dependency too, so that snapshots may not be stale. Source: Adya; Cerone and Gotsman; Elle.
 *
 * Every node is there twice, for a path that has come by rw and for one that has not: the first goes on by other edges only. A cycle
 * of such nodes is a violation.
 */

/** One step of a transaction, as Elle has it: `["append", key, element]` or `["r", key, list]`. */
export type ListStep = readonly ['append', string, Json] | readonly ['r', string, readonly Json[] | null];

interface Edge {
  readonly to: number;
  readonly isAntiDependency: boolean;
}

/**
 * Checks that transactions `txn`, whose inputs and answers are lists of `ListStep`, have seen and left what snapshot isolation allows.
 * An element is appended once for each key. A transaction of unknown outcome counts as committed once somebody has read from it.
 *
 * @throws {HistoryError} `malformedOperation` when an operation is none of these.
 */
export function checkSnapshotIsolation(operations: Iterable<Operation>): Verdict {
  const checker = 'snapshot isolation';
  const all = [...operations];
  const writers = new Map<string, Operation>();
  for (const operation of all) {
    for (const [kind, key, element] of stepsOf(operation, operation.input)) {
      if (kind === 'append') writers.set(nameOf(key, element), operation);
    }
  }
  const reads = all.filter(({ outcome }) => outcome === 'ok');
  const orders = new Map<string, readonly Json[]>();
  for (const read of reads) {
    for (const [kind, key, list] of stepsOf(read, read.output)) {
      if (kind === 'r' && list !== null && list.length > (orders.get(key)?.length ?? 0)) orders.set(key, list);
    }
  }
  const violation = judgeLists(reads, orders, writers) ?? findCycle(all, orders, writers);
  return verdictOf(checker, all.length, violation);
}

/** Checks single reads: nothing lost, made up, undone or reordered, and own writes in their place. */
function judgeLists(
  reads: readonly Operation[],
  orders: ReadonlyMap<string, readonly Json[]>,
  writers: ReadonlyMap<string, Operation>,
): Violation | undefined {
  for (const read of reads) {
    const appended = new Map<string, Json[]>();
    for (const [kind, key, value] of stepsOf(read, read.output)) {
      const own = appended.get(key) ?? [];
      if (kind === 'append') {
        appended.set(key, [...own, value]);
        continue;
      }
      const list = value ?? [];
      const order = orders.get(key) ?? [];
      const isOther = list.slice(0, list.length - own.length).some((element, at) => !isSame(element, order[at]));
      const isOwnMissing = own.some((element, at) => !isSame(element, list[list.length - own.length + at]));
      if (isOwnMissing) return { message: `a read of ${key} lacks what its transaction had appended`, witness: [read] };
      if (isOther) return { message: `two reads of ${key} disagree on an element`, witness: [read] };
      for (const element of list) {
        const writer = writers.get(nameOf(key, element));
        if (writer === undefined) return { message: `${JSON.stringify(element)} was never appended`, witness: [read] };
        if (writer.outcome !== 'fail') continue;
        return { message: `${JSON.stringify(element)} shows though it was not committed`, witness: [writer, read] };
      }
    }
  }
  return undefined;
}

function findCycle(
  operations: readonly Operation[],
  orders: ReadonlyMap<string, readonly Json[]>,
  writers: ReadonlyMap<string, Operation>,
): Violation | undefined {
  const numbers = new Map(operations.map((operation, number) => [operation, number]));
  const edges: Edge[][] = operations.map(() => []);
  const connect = (from: Operation | undefined, to: Operation | undefined, isAntiDependency: boolean): void => {
    if (from === undefined || to === undefined || from === to) return;
    edges[numbers.get(from) as number]?.push({ to: numbers.get(to) as number, isAntiDependency });
  };
  for (const [key, order] of orders) {
    const chain = order.map((element) => writers.get(nameOf(key, element)));
    for (const [at, writer] of chain.entries()) if (at > 0) connect(chain[at - 1], writer, false);
  }
  const unseen = unseenWriters(operations, orders);
  for (const read of operations.filter(({ outcome }) => outcome === 'ok')) {
    const ownKeys = new Set<string>();
    for (const [kind, key, list] of stepsOf(read, read.output)) {
      if (kind === 'append') ownKeys.add(key);
      // What a transaction reads after its own write tells no more than the read before, or than the write's place in the order.
      if (kind === 'append' || ownKeys.has(key)) continue;
      const seen = list?.length ?? 0;
      const order = orders.get(key) ?? [];
      const writerAt = (at: number) => (order[at] === undefined ? undefined : writers.get(nameOf(key, order[at])));
      if (seen > 0) connect(writerAt(seen - 1), read, false);
      connect(read, writerAt(seen), true);
      for (const writer of unseen.get(key) ?? []) connect(read, writer, true);
    }
  }
  const cycle = walk(withRealTime(operations, edges));
  if (cycle === undefined) return undefined;
  const witness = [...new Set(cycle)].flatMap((number) => operations[number] ?? []);
  const message = 'transactions depend on each other in a circle that snapshot isolation does not allow';
  return { message, witness: witness.sort((left, right) => left.invokeOrder - right.invokeOrder) };
}

/** The transactions that certainly appended an element that no read shows: their appends come after everything that was read. */
function unseenWriters(
  operations: readonly Operation[],
  orders: ReadonlyMap<string, readonly Json[]>,
): ReadonlyMap<string, readonly Operation[]> {
  const seen = new Set([...orders].flatMap(([key, order]) => order.map((element) => nameOf(key, element))));
  const unseen = new Map<string, Operation[]>();
  for (const operation of operations.filter(({ outcome }) => outcome === 'ok')) {
    for (const [kind, key, element] of stepsOf(operation, operation.input)) {
      if (kind !== 'append' || seen.has(nameOf(key, element))) continue;
      unseen.set(key, [...(unseen.get(key) ?? []), operation]);
    }
  }
  return unseen;
}

/** Adds real-time edges: a transaction that has returned comes before all that begin later. */
function withRealTime(
  operations: readonly Operation[],
  edges: readonly (readonly Edge[])[],
): readonly (readonly Edge[])[] {
  const all: Edge[][] = edges.map((own) => [...own]);
  const ends = operations
    .map((operation, number) => ({ number, order: operation.returnOrder, isKnown: operation.outcome === 'ok' }))
    .filter(({ isKnown }) => isKnown)
    .sort((left, right) => left.order - right.order);
  const first = operations.length;
  for (const [position, { number }] of ends.entries()) {
    all.push([]);
    all[number]?.push({ to: first + position, isAntiDependency: false });
    if (position > 0) all[first + position - 1]?.push({ to: first + position, isAntiDependency: false });
  }
  for (const [number, { invokeOrder, outcome }] of operations.entries()) {
    if (outcome === 'fail') continue;
    const position = ends.findLastIndex(({ order }) => order < invokeOrder);
    if (position >= 0) all[first + position]?.push({ to: number, isAntiDependency: false });
  }
  return all;
}

/** Nodes of a cycle without two anti-dependencies in a row. Depth first, without recursion. */
function walk(edges: readonly (readonly Edge[])[]): readonly number[] | undefined {
  const states = edges.length * 2;
  const colour = new Uint8Array(states);
  const next = new Uint32Array(states);
  for (let root = 0; root < states; root += 1) {
    if (colour[root] !== 0) continue;
    const path = [root];
    colour[root] = 1;
    while (path.length > 0) {
      const state = path.at(-1) as number;
      const [node, cameByAnti] = [state >> 1, (state & 1) === 1];
      const edge = edges[node]?.[next[state]!];
      if (edge === undefined) {
        colour[state] = 2;
        path.pop();
        continue;
      }
      next[state]! += 1;
      if (cameByAnti && edge.isAntiDependency) continue;
      const to = edge.to * 2 + (edge.isAntiDependency ? 1 : 0);
      if (colour[to] === 1) return path.slice(path.indexOf(to)).map((one) => one >> 1);
      if (colour[to] !== 0) continue;
      colour[to] = 1;
      path.push(to);
    }
  }
  return undefined;
}

function stepsOf(operation: Operation, steps: Json): readonly ListStep[] {
  const isStep = (step: Json): boolean => Array.isArray(step) && (step[0] === 'append' || step[0] === 'r');
  if (operation.op === 'txn' && steps === null) return [];
  if (operation.op === 'txn' && Array.isArray(steps) && steps.every(isStep)) return steps as unknown as ListStep[];
  throw new HistoryError('malformedOperation', 'a transaction is a list of steps', operation.invokeOrder + 1);
}

function nameOf(key: string, element: Json | undefined): string {
  return JSON.stringify([key, element]);
}

function isSame(left: Json, right: Json | undefined): boolean {
  return JSON.stringify(left) === JSON.stringify(right);
}
