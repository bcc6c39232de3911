import type { AttemptOutcome, StoreChannels, StoreStream } from '@flotilla/client';
import { type kvrpcpb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import type { Timers } from '@flotilla/runtime';
import type { TransactionClientOptions } from '@flotilla/transaction';

/** A point of a commit: the keys that are prewritten, or committed, by then. */
export type Stage = 'secondaries' | 'prewritten' | 'primary';

/** The way in which a client is stopped at a stage; `dead` also stands for a client that has gone before any. */
export type StopMode = 'pause' | 'silent' | 'crash' | 'lost';

type Scheduler = TransactionClientOptions['schedulerClient'];

const { TinyKv } = tinykvpb;

/** Stands between a client and the stores, and stops its commit at a stage by holding or dropping its messages. */
export class StageGate implements StoreChannels {
  readonly #inner: StoreChannels;
  readonly #timers: Timers;
  #stop: { readonly stage: Stage; readonly mode: StopMode } | undefined;
  #primary: Uint8Array | undefined;
  /** Keys that the commit has sent to be locked, and that are not yet. */
  readonly #unlocked = new Set<string>();
  /** Messages that the stage waits for. */
  #underWay = 0;
  #isReached = false;
  #resume: () => void = () => {};
  #resumed: Promise<void> | undefined;

  constructor(inner: StoreChannels, timers: Timers) {
    this.#inner = inner;
    this.#timers = timers;
  }

  /** From now on the client's commit is stopped at a stage. */
  stopAt(stage: Stage, mode: StopMode): void {
    this.#stop = { stage, mode };
    this.#isReached = false;
    this.#primary = undefined;
    this.#unlocked.clear();
    this.#resumed = new Promise((resolve) => {
      this.#resume = resolve;
    });
  }

  /** Whether the commit has come to the stage, and nothing before it is under way. */
  get isReached(): boolean {
    return this.#isReached && this.#underWay === 0;
  }

  /** Lets go of everything that was held back. */
  goOn(): void {
    this.#stop = undefined;
    this.#resume();
  }

  async attempt<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
    signal: AbortSignal,
    timeoutMs?: number,
  ): Promise<AttemptOutcome<Response>> {
    const place = this.#placeOf(method.path, request);
    const locking = method.path === TinyKv.kvPrewrite.path ? namesIn(request as kvrpcpb.PrewriteRequest) : [];
    for (const name of locking) this.#unlocked.add(name);
    const send = () => this.#inner.attempt(storeId, method, request, signal, timeoutMs);
    const stop = this.#stop;
    if (stop?.mode === 'lost') {
      if (place === 'at' || place === 'behind') this.#isReached = true;
      const outcome = await send();
      if (!this.#isReached) return outcome;
      return this.#unanswered(signal, timeoutMs);
    }
    if (stop !== undefined && place === 'behind') this.#isReached = true;
    const isCutOff = this.#isReached && (stop?.mode === 'silent' || stop?.mode === 'crash');
    if (stop !== undefined && (place === 'behind' || isCutOff)) await this.#resumed;
    if (place === 'before') this.#underWay += 1;
    const outcome = await send();
    if (place === 'before') this.#underWay -= 1;
    if (outcome.type === 'answered' && hasLocked(outcome.response)) {
      for (const name of locking) this.#unlocked.delete(name);
    }
    // What was sent before the client fell silent has taken effect, but it hears of it only when it is back.
    if (place === undefined && this.#isReached && this.#stop !== undefined && this.#stop.mode !== 'pause')
      await this.#resumed;
    return outcome;
  }

  /**
   * A scheduler of which the client asks the time through the gate: the commit's time belongs behind the stage at which all keys are
   * locked.
   */
  timed(scheduler: Scheduler): Scheduler {
    const allocateTimestamps: Scheduler['allocateTimestamps'] = async (...args) => {
      const { mode, stage } = this.#stop ?? {};
      if (mode !== undefined && mode !== 'lost') {
        const isPrewritten = this.#primary !== undefined && this.#unlocked.size === 0;
        if (stage === 'prewritten' && isPrewritten) this.#isReached = true;
        if (this.#isReached && (stage === 'prewritten' || mode !== 'pause')) await this.#resumed;
      }
      return scheduler.allocateTimestamps!(...args);
    };
    return new Proxy(scheduler, {
      get(target, name) {
        if (name === 'allocateTimestamps') return allocateTimestamps;
        const value: unknown = Reflect.get(target, name);
        return typeof value === 'function' ? value.bind(target) : value;
      },
    });
  }

  stream<Request, Response>(
    storeId: number,
    method: MethodDefinition<Request, Response>,
    request: Request,
  ): StoreStream<Response> {
    return this.#inner.stream(storeId, method, request);
  }

  doubt(storeId: number): void {
    this.#inner.doubt(storeId);
  }

  close(): void {
    this.#inner.close();
  }

  /**
   * Where a message of the commit stands: `before` the stage is reached, the messages that bring it among them, or `behind` it.
   * `undefined` for all others.
   */
  #placeOf(path: string, request: unknown): 'before' | 'behind' | 'at' | undefined {
    const stop = this.#stop;
    if (stop === undefined) return undefined;
    const { mode, stage } = stop;
    if (path === TinyKv.kvPrewrite.path) {
      const { mutations, primaryLock } = request as kvrpcpb.PrewriteRequest;
      this.#primary = primaryLock;
      const hasPrimary = mutations.some(({ key }) => Buffer.compare(key, primaryLock) === 0);
      if (mode === 'lost') return stage === 'prewritten' || (stage === 'secondaries' && !hasPrimary) ? 'at' : 'before';
      return stage === 'secondaries' && hasPrimary ? 'behind' : 'before';
    }
    if (path === TinyKv.kvCommit.path) {
      const { keys } = request as kvrpcpb.CommitRequest;
      const hasPrimary = keys.some((key) => Buffer.compare(key, this.#primary ?? key) === 0);
      if (stage === 'primary' && hasPrimary) return mode === 'lost' ? 'at' : 'before';
      return 'behind';
    }
    return undefined;
  }

  /** An answer that never comes: the client waits for it as long as it wants to. */
  #unanswered(signal: AbortSignal, timeoutMs: number | undefined): Promise<AttemptOutcome<never>> {
    return new Promise((resolve) => {
      const giveUp = (): void => {
        timer?.cancel();
        resolve({ type: 'broken', cause: new Error('no answer came') });
      };
      const timer = timeoutMs === undefined ? undefined : this.#timers.after(timeoutMs, giveUp);
      if (signal.aborted) giveUp();
      else signal.addEventListener('abort', giveUp, { once: true });
    });
  }
}

function namesIn({ mutations }: kvrpcpb.PrewriteRequest): string[] {
  return mutations.map(({ key }) => Buffer.from(key).toString('latin1'));
}

/** Whether an answer to a prewrite says that all its keys are locked. */
function hasLocked(response: unknown): boolean {
  const { errors = [], regionError } = response as Partial<kvrpcpb.PrewriteResponse>;
  return errors.length === 0 && regionError === undefined;
}
