import type { Counts } from '@flotilla/test-harness';
import type { Coverage } from './limits.ts';

type Sums = Map<string, { readonly total: number; readonly seeds: number }>;

/** Tells at the end of a run what its seeds have reached. A shortcut that none has reached was not tested, however many passed. */
export class CoverageReport {
  readonly #counts: Sums = new Map();
  readonly #shortcuts: Sums = new Map();
  #seeds = 0;

  add({ counts, shortcuts }: Partial<Coverage>): void {
    this.#seeds += 1;
    addTo(this.#counts, counts);
    addTo(this.#shortcuts, shortcuts);
  }

  get lines(): string[] {
    const linesOf = (sums: Sums, prefix: string): string[] =>
      [...sums].map(([name, { seeds, total }]) => `${prefix}${name}: ${total}, in ${seeds} of ${this.#seeds} seeds`);
    const missed = [...this.#shortcuts].filter(([, { seeds }]) => seeds === 0).map(([name]) => name);
    return [
      ...linesOf(this.#counts, ''),
      ...linesOf(this.#shortcuts, 'shortcut '),
      ...(missed.length > 0 ? [`shortcuts that no seed reached: ${missed.join(', ')}`] : []),
    ];
  }
}

function addTo(sums: Sums, counts: Counts = {}): void {
  for (const [name, count] of Object.entries(counts)) {
    const { seeds, total } = sums.get(name) ?? { total: 0, seeds: 0 };
    sums.set(name, { total: total + count, seeds: seeds + Math.sign(count) });
  }
}
