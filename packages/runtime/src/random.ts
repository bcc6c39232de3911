/** A source of random numbers. All sources made from one seed draw the same numbers in the same order. */
export interface Random {
  /** A whole number, `minimum` ≤ n < `end`; both and their difference safe integers, `end` > `minimum`. */
  integer(minimum: number, end: number): number;
  /** A number in [0, 1). */
  fraction(): number;
  /**
   * An independent source, determined by this one's seed and `label` alone, so that adding a draw here moves nothing there.
   * A second fork with the same label draws the same numbers again, also outside a simulation. Keep the source to draw more than once.
   */
  fork(label: string): Random;
}
