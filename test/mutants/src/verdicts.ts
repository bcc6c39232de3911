import type { HuntResult } from './hunt.ts';
import type { Mutant } from './mutant.ts';

/** The lines from which the release check records hunts. A seed that fails without the bug is a fault of the product, and fails the check. */
export class Verdicts {
  readonly #print: (line: string) => void;
  /** The first seed of each hunt that has failed without the bug, in words. */
  readonly #faults = new Map<string, string>();

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  failedControl(mutantId: string, seed: number, complaint: string): void {
    if (!this.#faults.has(mutantId))
      this.#faults.set(mutantId, `seed ${seed} fails without the bug: ${complaint.slice(0, 1_000)}`);
  }

  /** Says where an interrupted hunt goes on. The first seed may be a remembered one, out of order, and no fault may be left behind. */
  progress({ id, profile }: Mutant, seeds: number, seed: number): void {
    if (seeds === 1 || this.#faults.has(id)) return;
    this.#print(`progress ${JSON.stringify({ check: `${profile} ${id}`, nextSeed: seed + 1 })}`);
  }

  end({ type, mutant: { id, profile } }: HuntResult): void {
    const failure = this.#faults.get(id) ?? (type === 'missed' ? 'no seed catches the bug' : undefined);
    this.#print(`verdict ${JSON.stringify({ check: `${profile} ${id}`, failure })}`);
  }
}
