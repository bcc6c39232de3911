/** How long after its last request a connection still counts as a caller. */
const recentMs = 1_000;

/** @deprecated Tells a connection whether it shares the thread with other callers. A store's admission shares it without this. */
export class RecentCallers {
  #latest: object | undefined;
  #latestAtMs = Number.NEGATIVE_INFINITY;
  /** When any other connection than the latest made its last request. */
  #otherAtMs = Number.NEGATIVE_INFINITY;

  note(connection: object, nowMs: number): void {
    if (connection !== this.#latest) this.#otherAtMs = this.#latestAtMs;
    this.#latest = connection;
    this.#latestAtMs = nowMs;
  }

  hasOtherThan(connection: object, nowMs: number): boolean {
    return nowMs - (connection === this.#latest ? this.#otherAtMs : this.#latestAtMs) < recentMs;
  }
}

const callers = new WeakMap<object, RecentCallers>();

/** @deprecated The `RecentCallers` of one store, in which nothing of Flotilla notes its callers. */
export function recentCallersOf(store: object): RecentCallers {
  const known = callers.get(store) ?? new RecentCallers();
  callers.set(store, known);
  return known;
}
