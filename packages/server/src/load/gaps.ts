/** A sample has one of so many, on average. */
export const sampling = 16;

/** The gaps between the members of a sample. They are random, so that no rhythm of calls hides from it, and draw nothing from the runtime. */
export class Gaps {
  #state = 1;

  /** How many to leave out before the next one. */
  next(): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) | 0;
    return (this.#state >>> 16) % (2 * sampling - 1);
  }
}
