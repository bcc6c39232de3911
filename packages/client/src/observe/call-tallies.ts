import { FlotillaError } from '@flotilla/runtime';
import { type CallMeter, type CallPlace, collectionOf } from './call-plan.ts';

/** The upper bounds of the durations that are told apart. */
export const durationBoundsMs: readonly number[] = [0.25, 1, 2.5, 5, 10, 25, 50, 100, 250, 1_000, 2_500, 10_000];

/** So many pairs of an operation and a collection or an index are counted apart. Later collections are counted together. */
const maxTallies = 200;
const otherCollections = '(other)';

/** The calls of one operation that have ended. */
export class CallTally implements CallMeter {
  readonly labels: { readonly operation: string; readonly collection: string; readonly index: string };
  /** The calls up to each of `durationBoundsMs` and above the one before, and then the longer calls. */
  readonly durations: number[] = new Array<number>(durationBoundsMs.length + 1).fill(0);
  /** By the code of the error. What the program itself has thrown counts as `other`. */
  readonly errors = new Map<string, number>();
  calls = 0;
  sumMs = 0;

  constructor(labels: CallTally['labels']) {
    this.labels = labels;
  }

  record(durationMs: number, failure?: { readonly error: unknown }): void {
    let at = 0;
    while (at < durationBoundsMs.length && durationMs > (durationBoundsMs[at] as number)) at += 1;
    this.durations[at] = (this.durations[at] as number) + 1;
    this.calls += 1;
    this.sumMs += durationMs;
    if (failure === undefined) return;
    const code = failure.error instanceof FlotillaError ? failure.error.code : 'other';
    this.errors.set(code, (this.errors.get(code) ?? 0) + 1);
  }
}

/** The counts of a database's calls, in a bounded number of tallies. */
export class CallTallies {
  readonly #tallies = new Map<string, CallTally>();

  /** The tallies that have counted a call. */
  get all(): CallTally[] {
    return [...this.#tallies.values()].filter(({ calls }) => calls > 0);
  }

  of(operation: string, place: CallPlace): CallTally {
    const { index = '' } = place;
    const name = collectionOf(place) ?? '';
    const key = `${operation} ${index.length} ${index}${name}`;
    const known = this.#tallies.get(key);
    if (known !== undefined) return known;
    const isCommon = index === '' && (name === '' || name === otherCollections);
    if (this.#tallies.size >= maxTallies && !isCommon) return this.of(operation, { collection: otherCollections });
    const tally = new CallTally({ operation, collection: name, index });
    this.#tallies.set(key, tally);
    return tally;
  }
}
