import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { spawnThreadWorker, type TaskWorker } from '@flotilla/actor';
import type { Engine } from '@flotilla/engine';
import { nextTurn, type Runtime, TimeSlice } from '@flotilla/runtime';
import type { PushdownThreadData } from './entry.ts';
import { type PushdownResult, type PushdownTask, runPushdownTask } from './pushdown-task.ts';

/** Runs the long pushdown scans of one store. */
export interface PushdownWorker {
  readonly isOnThread: boolean;
  /** Whether a task is worth giving now. */
  readonly isUsable: boolean;
  /** Resolves with `undefined` if the task has failed, or was no longer wanted when its turn came. */
  run(task: PushdownTask, isWanted: () => boolean): Promise<PushdownResult | undefined>;
  close(): Promise<void>;
}

/** A thread takes about 20 MB while it reads. Each is started only when those before it are busy. */
const maxThreads = 4;
const threadIdleMs = 15_000;
/** A task stops by itself long before this, unless the disk hangs. */
const taskDeadlineMs = 60_000;
/** After a thread has failed, the store's own thread reads for this long. */
const restAfterFailureMs = 10_000;

/** A database in memory, and a program whose bundler has left the thread's module behind, get a worker in line. */
export function openPushdownWorker(place: 'inline' | 'thread', engine: Engine, runtime: Runtime): PushdownWorker {
  const entry = place === 'thread' && engine.path !== undefined ? findEntry() : undefined;
  if (entry !== undefined) return new PushdownThreads(entry, engine, runtime);
  return {
    isOnThread: false,
    isUsable: true,
    async run(task, isWanted) {
      await nextTurn(runtime.timers);
      const slice = new TimeSlice(runtime, task.limits.cachedSliceMs);
      // The store's own reading meets the failure again, and reports it.
      return isWanted() ? runPushdownTask(engine, task, runtime.clock, slice).catch(() => undefined) : undefined;
    },
    close: async () => {},
  };
}

function findEntry(): URL | undefined {
  try {
    const entry = new URL('../../dist/pushdown/entry.bundle.js', String(import.meta.url));
    return existsSync(entry) ? entry : undefined;
  } catch {
    // A bundle in CommonJS has no address.
    return undefined;
  }
}

interface Errand {
  readonly task: PushdownTask;
  readonly isWanted: () => boolean;
  readonly resolve: (result: PushdownResult | undefined) => void;
}

interface Lane {
  readonly worker: TaskWorker<PushdownTask>;
  errand: Errand | undefined;
}

/** Threads that take tasks from one queue. The store's admission controller bounds that queue. */
class PushdownThreads implements PushdownWorker {
  readonly isOnThread = true;
  readonly #entry: URL;
  readonly #engine: Engine;
  readonly #runtime: Runtime;
  readonly #lanes: Lane[] = [];
  readonly #waiting: Errand[] = [];
  #restsUntilMs = 0;
  #closing: Promise<void> | undefined;

  constructor(entry: URL, engine: Engine, runtime: Runtime) {
    this.#entry = entry;
    this.#engine = engine;
    this.#runtime = runtime;
  }

  /** Another thread would take a block that was emptied for its damage for a range without keys. */
  get isUsable(): boolean {
    const isRested = this.#runtime.clock.monotonicMs() >= this.#restsUntilMs;
    return isRested && this.#closing === undefined && this.#engine.integrity?.isWary === false;
  }

  run(task: PushdownTask, isWanted: () => boolean): Promise<PushdownResult | undefined> {
    return new Promise((resolve) => {
      this.#waiting.push({ task, isWanted, resolve });
      this.#handOut();
    });
  }

  close(): Promise<void> {
    this.#closing ??= Promise.all(this.#lanes.map(({ worker }) => worker.close())).then(() => {});
    this.#handOut();
    return this.#closing;
  }

  #handOut(): void {
    for (let errand = this.#waiting[0]; errand !== undefined; errand = this.#waiting[0]) {
      if (this.isUsable && errand.isWanted()) {
        const lane = this.#lanes.find((one) => one.errand === undefined) ?? this.#addLane();
        if (lane === undefined) return;
        if (lane.worker.schedule(errand.task) === 'accepted') lane.errand = errand;
        else errand.resolve(undefined);
      } else errand.resolve(undefined);
      this.#waiting.shift();
    }
  }

  #addLane(): Lane | undefined {
    if (this.#lanes.length >= Math.min(maxThreads, availableParallelism())) return undefined;
    const { clock, logger, timers } = this.#runtime;
    const end = (result: PushdownResult | undefined): void => {
      lane.errand?.resolve(this.#engine.integrity?.isWary === false ? result : undefined);
      lane.errand = undefined;
      this.#handOut();
    };
    const worker = spawnThreadWorker<PushdownTask, PushdownResult | undefined>({
      ...{ name: 'pass', entry: this.#entry, logger, timers },
      workerData: { kvPath: this.#engine.path as string } satisfies PushdownThreadData,
      ...{ capacity: 1, maxAttempts: 1, deadlineMs: taskDeadlineMs, idleMs: threadIdleMs, releasesProcess: true },
      onResult: end,
      onFailure: () => {
        this.#restsUntilMs = clock.monotonicMs() + restAfterFailureMs;
        end(undefined);
      },
    });
    const lane: Lane = { worker, errand: undefined };
    this.#lanes.push(lane);
    return lane;
  }
}
