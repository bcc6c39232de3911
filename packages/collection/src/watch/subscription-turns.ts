/** The requests for subscriptions that a client has under way for one region. */
const maxUnderWay = 64;

interface Line {
  underWay: number;
  readonly waiting: Set<() => void>;
}

/**
 * Lets a client's requests for subscriptions take turns. After an election or a split all watches of a region ask at once, and thousands
 * that each repeated a refused request would leave no time for the region to become ready. Each region has a line of its own, so that one
 * without a majority holds up no other.
 */
export class SubscriptionTurns {
  readonly #lines = new Map<number, Line>();

  /** Runs a request in its turn. The wait needs no time limit, because the requests ahead have earlier deadlines. */
  async run<Result>(regionId: number, request: () => Promise<Result>): Promise<Result> {
    const line = this.#lines.get(regionId) ?? { underWay: 0, waiting: new Set() };
    this.#lines.set(regionId, line);
    if (line.underWay < maxUnderWay) line.underWay += 1;
    else await new Promise<void>((begin) => line.waiting.add(begin));
    try {
      return await request();
    } finally {
      const [next] = line.waiting;
      if (next === undefined) line.underWay -= 1;
      else line.waiting.delete(next);
      next?.();
      if (line.underWay === 0) this.#lines.delete(regionId);
    }
  }
}
