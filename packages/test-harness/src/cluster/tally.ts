/** Counts by name. */
export type Counts = Readonly<Record<string, number>>;

/** Sums the counters of parts that come and go, such as the runs of stores. */
export class Tally {
  readonly #sources = new Set<() => Counts>();
  readonly #ended: Record<string, number> = {};

  /** Includes a part's counters. The returned function keeps their last values, and lets go of the part. */
  follow(read: () => Counts): () => void {
    this.#sources.add(read);
    return () => {
      if (this.#sources.delete(read)) addTo(this.#ended, read());
    };
  }

  /** A counter that never rose is there with 0. */
  get sums(): Counts {
    const sums = { ...this.#ended };
    for (const read of this.#sources) addTo(sums, read());
    return sums;
  }
}

function addTo(sums: Record<string, number>, counts: Counts): void {
  for (const [name, count] of Object.entries(counts)) sums[name] = (sums[name] ?? 0) + count;
}
