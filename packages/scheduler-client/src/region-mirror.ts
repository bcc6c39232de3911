import type { flotillapb, metapb } from '@flotilla/protocol';
import { epochOf, isSameEpoch, RegionTree } from '@flotilla/region';

type ListRegions = (fields: Partial<flotillapb.ListRegionsRequest>) => Promise<flotillapb.ListRegionsResponse>;
type Mirrored = flotillapb.RegionInfo & { region: metapb.Region };

const noKey = new Uint8Array(0);

/** A copy of the scheduler's regions, which is listed once and then kept current by their changes. */
export class RegionMirror {
  #regions = new RegionTree<Mirrored>();
  #cursor: flotillapb.RegionCursor | undefined;

  /** Brings the copy up to date, one call at a time; resolves with the regions in key order. */
  async refresh(list: ListRegions): Promise<readonly flotillapb.RegionInfo[]> {
    for (let hasMore = true; hasMore && this.#cursor !== undefined;) {
      const page = await list({ changedSince: this.#cursor });
      for (const info of page.regions) this.#takeChange(info as Mirrored);
      this.#cursor = page.cursor;
      hasMore = page.hasMore === true;
    }
    if (this.#cursor === undefined) await this.#listAll(list);
    return this.#regions.overlapping(noKey, noKey);
  }

  async #listAll(list: ListRegions): Promise<void> {
    this.#regions = new RegionTree();
    let page = await list({});
    // The first page's cursor, since that page may change while the others are read.
    const { cursor } = page;
    for (;;) {
      for (const info of page.regions) this.#regions.replace(info as Mirrored);
      const startKey = page.regions.at(-1)?.region?.endKey ?? noKey;
      if (startKey.length === 0) break;
      page = await list({ startKey });
    }
    this.#cursor = cursor;
  }

  /** Decoded keys are views that would keep the whole answer, so the keys come from the known region or from a copy. */
  #takeChange(info: Mirrored): void {
    const { region } = info;
    const known = this.#regions.getById(region.id)?.region;
    if (known !== undefined && isSameEpoch(epochOf(known), epochOf(region))) {
      info.region = known;
      this.#regions.update(info);
    } else {
      info.region = { ...region, startKey: new Uint8Array(region.startKey), endKey: new Uint8Array(region.endKey) };
      this.#regions.replace(info);
    }
  }
}
