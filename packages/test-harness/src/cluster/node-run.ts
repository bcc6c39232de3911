import type { LeaderReads, LocalStream } from '@flotilla/client';
import type { RaftStoreError, Transport } from '@flotilla/raftstore';
import { InvariantError, isBuiltInError } from '@flotilla/runtime';
import { demandOf } from '@flotilla/server';
import type { LocalStoreCalls } from '@flotilla/server/local-store';

/** Renewals and waits come by the clock, and not with the work. At the cost of a write they alone would fill a store that is made slow. */
const weightOfUpkeep = 0.02;

/** A promise that never settles. Each call makes a new one, because a shared promise would keep all its waiters in memory. */
export function never(): Promise<never> {
  return new Promise(() => {});
}

/**
 * One life of a store's process. Whatever the store does outside its own memory passes here, so that the life can end
 * between any two of these effects, and nothing that code still under way does afterwards counts.
 */
export class NodeRun {
  /** Called before each effect, and may end the run. */
  onEffect: (() => void) | undefined;
  /** Hears of a call that has broken an assertion, or met a mistake in the code. Its client only sees a failure, and would hide that by another attempt. */
  onBrokenInvariant: ((error: Error) => void) | undefined;
  /**
   * Hears of each request that the store has worked on, with its weight in the admission controller. One that admission or its region has
   * turned away is none.
   */
  onWork: ((weight: number) => void) | undefined;
  #isOver = false;

  get isOver(): boolean {
    return this.#isOver;
  }

  end(): void {
    this.#isOver = true;
    this.onEffect = undefined;
  }

  /** Asked before each effect; says whether it still happens. */
  step(): boolean {
    if (!this.#isOver) this.onEffect?.();
    return !this.#isOver;
  }

  #reads(inner: LeaderReads): LeaderReads {
    return {
      get: (context, keys, version) => {
        const answers = this.#isOver ? [] : inner.get(context, keys, version);
        if (answers.length > 0) this.onWork?.(1);
        return answers;
      },
      scan: (request) => {
        const answer = this.#isOver ? undefined : inner.scan(request);
        if (answer !== undefined) this.onWork?.(1);
        return answer;
      },
    };
  }

  /** The transport as this run has it. */
  transport(inner: Transport): Transport {
    return {
      send: (message) => (this.step() ? inner.send(message) : 'accepted'),
      sendSnapshot: (message, files, signal) => (this.step() ? inner.sendSnapshot(message, files, signal) : never()),
    };
  }

  /** The calls that clients make; after the end none of them is answered. */
  calls(inner: Required<LocalStoreCalls>): Required<LocalStoreCalls>;
  calls(inner: LocalStoreCalls): LocalStoreCalls;
  calls(inner: LocalStoreCalls): LocalStoreCalls {
    const execute: LocalStoreCalls['execute'] = (command, hear, sender) => {
      const answer: typeof hear = (result) => {
        if (!this.step()) return;
        if (result.response.header?.error === undefined) this.onWork?.(1);
        hear(result);
      };
      inner.execute?.(command, answer, sender);
    };
    return {
      storeId: inner.storeId,
      leaderReads: inner.leaderReads && this.#reads(inner.leaderReads),
      call: (path, request, sender) => {
        const answer = inner.call(path, request, sender);
        const noteWork = (response: unknown): void => {
          if ((response as { readonly regionError?: unknown }).regionError === undefined)
            this.onWork?.(demandOf(path, request)?.weight ?? weightOfUpkeep);
        };
        answer?.then(noteWork, () => {});
        return answer === undefined ? undefined : this.answer(answer, true);
      },
      ...(inner.execute === undefined ? {} : { execute }),
      stream: (path, request) => {
        const stream = inner.stream(path, request);
        return stream === undefined ? undefined : this.#stream(stream);
      },
    };
  }

  #stream(inner: LocalStream): LocalStream {
    return {
      next: () => this.answer(inner.next(), true),
      get isCutOff() {
        return inner.isCutOff;
      },
      close: () => inner.close(),
    };
  }

  /** The outcome of a call, unless the run ends before the answer has left. */
  async answer<T>(outcome: Promise<T>, isOfStore = false): Promise<T> {
    try {
      return await outcome;
    } catch (error) {
      if (isOfStore && !this.#isOver && isMistake(error)) this.onBrokenInvariant?.(error);
      throw error;
    } finally {
      if (!this.step()) await never();
    }
  }

  /** Passes on why a store had to stop, if it did so by itself. */
  fatal(report: (error: RaftStoreError) => void): (error: RaftStoreError) => void {
    return (error) => {
      if (!this.#isOver) report(error);
    };
  }
}

/** A store refuses bad input with errors of its own, so the language's errors show a mistake in the store. */
function isMistake(error: unknown): error is Error {
  return error instanceof InvariantError || isBuiltInError(error, 'TypeError') || isBuiltInError(error, 'RangeError');
}
