import type { RegionView } from './view/region-view.ts';

/** A caller that has missed more changes than this lists all regions again. */
const keptChanges = 65_536;

/** The ids of the regions that have changed lately, in a ring, for callers that follow all regions. */
export class RegionChanges {
  readonly #ids: number[] = [];
  #count = 0;

  /** The position of the next change. */
  get end(): number {
    return this.#count;
  }

  /** Notes a region's new state, unless the region is idle and as it was `before`, in the same epoch. */
  note(view: RegionView, before?: RegionView): void {
    if (before !== undefined && isUnchanged(view, before)) return;
    this.#ids[this.#count % keptChanges] = view.region.id;
    this.#count += 1;
  }

  /** Up to `limit` changes from a position on; `undefined` when they are not kept. */
  from(position: number, limit: number): number[] | undefined {
    const missed = this.#count - position;
    if (missed < 0 || missed > keptChanges) return undefined;
    return Array.from(
      { length: Math.min(limit, missed) },
      (_, step) => this.#ids[(position + step) % keptChanges] as number,
    );
  }
}

/** Stored reports share their empty lists, and an idle region has no flow. */
function isUnchanged(view: RegionView, before: RegionView): boolean {
  return (
    view.flow === before.flow &&
    view.pendingPeers === before.pendingPeers &&
    view.downPeers === before.downPeers &&
    view.leader?.id === before.leader?.id &&
    view.term === before.term &&
    view.approximateSize === before.approximateSize &&
    view.approximateKeys === before.approximateKeys
  );
}
