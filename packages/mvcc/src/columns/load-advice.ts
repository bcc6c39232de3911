import type { Clock } from '@flotilla/runtime';

/** `sparse`: a search has passed many rows for few matches. `useless`: the columns that were loaded for a query could not answer it. */
export type Advice = 'sparse' | 'useless';

const holdsForMs = 60_000;
const maxQueries = 256;

/** What a store has lately learned about whether loads pay for a kind of query. */
export class LoadAdvice {
  readonly #clock: Clock;
  readonly #known = new Map<string, { readonly advice: Advice; readonly untilMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  of(query: string): Advice | undefined {
    const known = this.#known.get(query);
    return known !== undefined && this.#clock.monotonicMs() < known.untilMs ? known.advice : undefined;
  }

  note(query: string, advice: Advice): void {
    if (this.of(query) === 'useless') return;
    if (this.#known.size >= maxQueries) this.#known.clear();
    this.#known.set(query, { advice, untilMs: this.#clock.monotonicMs() + holdsForMs });
  }
}
