// Node-API refuses most calls from the moment at which another thread asks for this one's termination. classic-level does not expect that:
// it goes on with an uninitialized handle, or leaks an iterator of LevelDB, and either ends the process. A thread cannot defer its own
// termination, so the two sides meet at a gate in shared memory. The caller of the addon enters itself in `calls` and then reads `stops`.
// The terminating thread writes `stops` and then reads `calls`. So at least one of them sees the other, as in Dekker's algorithm.
//
// A thread ends with its parent, so a call is entered for the whole lineage of its thread. A thread inherits the memory and the lineage
// from the thread that starts it.
//
// Invariant: no thread is terminated through this module while it, or one of its descendants, is inside `callAddon`.
import type { Worker } from 'node:worker_threads';
import { assert } from './assert.ts';
import { poll } from './retry.ts';
import { createSystemTimers } from './system-timers.ts';

const environmentKey = '@flotilla/runtime: addon gate';
/** Marks the wrapped `terminate`, since a test runner loads this module anew for each file. */
const guardMark = Symbol.for(environmentKey);
/** The rows of `calls`, and so the threads that can be inside an addon at one moment. */
const rows = 256;
/** The cells of a row, and so the generations of a lineage that are remembered. */
const generations = 16;
/** The places of `stops`. Memory is taken for those in use only. */
const places = 65_536;
/** A call takes microseconds. The limit is for a row that a thread has left behind when it was terminated in another way. */
const exitWaitMs = 5_000;
const everyMillisecond = { policy: { backoffInitialMs: 1, backoffMaxMs: 1 } };

interface Gate {
  /** This thread, and then those of its ancestors that have joined the gate, the nearest first. Each is a thread id + 1. */
  readonly lineage: readonly number[];
  /** A row for each call that is under way, with the lineage of its thread. A row that begins with 0 is free. */
  readonly calls: Int32Array;
  /** At its place, a thread that is about to be terminated; negated if only its descendants are. */
  readonly stops: Int32Array;
}

let joined: Gate | undefined;
let isCalling = false;

/**
 * Lets the threads that this one starts from now on share its gate. When this thread exits, it first waits until they are outside the addon.
 */
export function joinAddonGate(): void {
  gate();
}

/** Whether this thread is known to end before the thread `threadId` frees anything, because it descends from that one. */
export function isDescendantOf(threadId: number): boolean {
  return threadId === 0 || gate().lineage.includes(threadId + 1, 1);
}

/** Makes a synchronous call that a termination must not meet. In a thread that is about to be terminated, it blocks until that happens. */
export function callAddon<Result>(call: () => Result): Result {
  assert(!isCalling, 'calls of an addon are not nested');
  const { calls, lineage, stops } = gate();
  const own = lineage[0] as number;
  let row = 0;
  while (Atomics.compareExchange(calls, row, 0, own) !== 0) row = (row + generations) % calls.length;
  for (let up = 1; up < lineage.length; up += 1) Atomics.store(calls, row + up, lineage[up] as number);
  for (const thread of lineage) {
    const stop = Atomics.load(stops, thread % places);
    if (stop !== thread && (stop !== -thread || thread === own)) continue;
    freeRow(calls, row, lineage.length);
    for (;;) Atomics.wait(stops, thread % places, Atomics.load(stops, thread % places));
  }
  isCalling = true;
  try {
    return call();
  } finally {
    isCalling = false;
    freeRow(calls, row, lineage.length);
  }
}

/** Terminates a thread that was started after {@link joinAddonGate}, as soon as it is outside the addon. Resolves with its exit code. */
export function terminateThread(worker: Worker): Promise<number> {
  return outsideAddon(worker, () => worker.terminate());
}

/**
 * Makes `worker.terminate()` safe for worker threads that have a database open, also where a pool such as Piscina calls it. Importing
 * `flotilla` calls it, and a parent of such threads that imports only other entries has to. It wraps `Worker.prototype.terminate`, which
 * then waits for the microseconds in which the worker may be inside LevelDB's native addon.
 */
export function guardWorkerThreads(): void {
  joinAddonGate();
  const { prototype } = process.getBuiltinModule('node:worker_threads').Worker;
  const { terminate } = prototype;
  if (guardMark in terminate) return;
  function guarded(this: Worker): Promise<number> {
    return outsideAddon(this, () => terminate.call(this));
  }
  prototype.terminate = Object.assign(guarded, { [guardMark]: true });
}

function outsideAddon(worker: Worker, terminate: () => Promise<number>): Promise<number> {
  // The id of a thread that has ended is -1.
  if (worker.threadId < 0) return terminate();
  const { calls, stops } = gate();
  const thread = worker.threadId + 1;
  Atomics.store(stops, thread % places, thread);
  if (cellOf(calls, thread) < 0) return terminate();
  const isOutside = (): boolean => worker.threadId < 0 || cellOf(calls, thread) < 0;
  return poll({ timers: createSystemTimers() }, everyMillisecond, isOutside).then(terminate);
}

function gate(): Gate {
  joined ??= join();
  return joined;
}

function join(): Gate {
  const { getEnvironmentData, setEnvironmentData, threadId } = process.getBuiltinModule('node:worker_threads');
  const inherited = getEnvironmentData(environmentKey) as Gate | undefined;
  // Another copy of this module has joined in this thread.
  if (inherited?.lineage[0] === threadId + 1) return inherited;
  const own: Gate = {
    lineage: [threadId + 1, ...(inherited?.lineage ?? [])].slice(0, generations),
    calls: inherited?.calls ?? new Int32Array(new SharedArrayBuffer(rows * generations * 4)),
    stops: inherited?.stops ?? new Int32Array(new SharedArrayBuffer(places * 4)),
  };
  setEnvironmentData(environmentKey, own);
  let isParent = false;
  process.on('worker', (worker) => {
    if (!isParent) process.on('exit', () => stopDescendants(own));
    isParent = true;
    const thread = worker.threadId + 1;
    worker.once('exit', () => freeRowsOf(own.calls, thread));
  });
  return own;
}

/** Node terminates the threads of a thread that exits, right after this event. No timer fires any more, so the wait blocks. */
function stopDescendants({ calls, lineage, stops }: Gate): void {
  const own = lineage[0] as number;
  Atomics.store(stops, own % places, -own);
  for (let waitedMs = 0; waitedMs < exitWaitMs; waitedMs += 1) {
    const cell = cellOf(calls, own);
    if (cell < 0) return;
    Atomics.wait(calls, cell, own, 1);
  }
}

/** Frees what a thread that has ended, and so its descendants, have left behind. */
function freeRowsOf(calls: Int32Array, thread: number): void {
  for (let cell = cellOf(calls, thread); thread > 0 && cell >= 0; cell = cellOf(calls, thread)) {
    freeRow(calls, cell - (cell % generations), generations);
  }
}

/** The first cell comes last, because it hands the row to the next caller. */
function freeRow(calls: Int32Array, row: number, length: number): void {
  for (let cell = row + length - 1; cell >= row; cell -= 1) Atomics.store(calls, cell, 0);
}

/** A cell that shows a call of the thread or of a descendant; -1 if there is none. */
function cellOf(calls: Int32Array, thread: number): number {
  for (let cell = 0; cell < calls.length; cell += 1) if (Atomics.load(calls, cell) === thread) return cell;
  return -1;
}
