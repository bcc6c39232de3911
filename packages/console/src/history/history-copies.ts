import type { flotillapb } from '@flotilla/protocol';

/** A store's samples, the oldest first. */
export type Samples = Pick<flotillapb.StoreHistoryResponse, 'traffic' | 'heat'>;

const minuteMs = 60_000;
const none: Samples = { traffic: [], heat: [] };

/** The copies of other stores' histories. They are in memory alone, as each history has two of them. */
export class HistoryCopies {
  readonly #copies = new Map<number, Samples>();

  of(storeId: number): Samples {
    return this.#copies.get(storeId) ?? none;
  }

  /** The time behind which a copy needs samples. That includes the minute of its newest sample, which had not ended. */
  sinceMs(storeId: number): number {
    const atMs = this.of(storeId).traffic.at(-1)?.atMs ?? 0;
    return Math.max(0, atMs - (atMs % minuteMs) - 1);
  }

  /** Adds samples, which replace those of the same and later times. */
  add(storeId: number, { traffic, heat }: Samples): void {
    const known = this.of(storeId);
    this.#copies.set(storeId, { traffic: joined(known.traffic, traffic), heat: joined(known.heat, heat) });
  }

  /** Keeps of each copy what `recent` leaves of it. */
  narrow(recent: (samples: Samples) => Samples): void {
    for (const [storeId, samples] of this.#copies) {
      const left = recent(samples);
      if (left.traffic.length + left.heat.length === 0) this.#copies.delete(storeId);
      else this.#copies.set(storeId, left);
    }
  }
}

function joined<Sample extends { readonly atMs: number }>(
  older: readonly Sample[],
  newer: readonly Sample[],
): Sample[] {
  const firstAtMs = newer[0]?.atMs ?? Number.POSITIVE_INFINITY;
  return [...older.filter(({ atMs }) => atMs < firstAtMs), ...newer];
}
