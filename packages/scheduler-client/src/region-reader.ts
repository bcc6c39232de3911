import { asBuffer, flotillapb } from '@flotilla/protocol';
import { epochOf, isSameEpoch } from '@flotilla/region';

interface KnownRegion {
  /** The encoded form of `info`, one character for each byte. */
  readonly text: string;
  readonly info: flotillapb.RegionInfo;
  /** The number of the last list that had the region. */
  list: number;
}

/**
 * Decodes regions that are listed again and again, most of them unchanged. A list leaves as few new objects behind as it can, because the
 * full garbage collections that they cause cost more than the decoding.
 */
export class RegionReader {
  readonly #byText = new Map<string, KnownRegion>();
  readonly #byId = new Map<number, KnownRegion>();
  #list = 0;

  /** Begins another list. Regions that the last list did not have are forgotten. */
  begin(): void {
    this.#byId.forEach(({ list, text }, id) => {
      if (list === this.#list) return;
      this.#byId.delete(id);
      this.#byText.delete(text);
    });
    this.#list += 1;
  }

  /** A region of the list; the same object as in the last list when its bytes are the same. */
  read(bytes: Uint8Array): flotillapb.RegionInfo {
    const text = asBuffer(bytes).toString('latin1');
    const known = this.#byText.get(text) ?? this.#decode(bytes, text);
    known.list = this.#list;
    return known.info;
  }

  #decode(bytes: Uint8Array, text: string): KnownRegion {
    // Decoded keys are views, and would keep the whole answer: they come from the former region, or from a copy.
    const viewed = this.#list > 1 ? flotillapb.RegionInfo.decode(asBuffer(bytes)) : undefined;
    const former = this.#byId.get(viewed?.region?.id ?? 0)?.info;
    const info =
      viewed !== undefined && former !== undefined && hasSameEpoch(viewed, former)
        ? { ...viewed, region: former.region }
        : flotillapb.RegionInfo.decode(asBuffer(new Uint8Array(bytes)));
    const id = info.region?.id ?? 0;
    const known = { text, info, list: this.#list };
    this.#byText.delete(this.#byId.get(id)?.text ?? text);
    this.#byText.set(text, known);
    this.#byId.set(id, known);
    return known;
  }
}

/** Equal epochs of one region mean equal bounds and peers. */
function hasSameEpoch({ region: one }: flotillapb.RegionInfo, { region: other }: flotillapb.RegionInfo): boolean {
  return one !== undefined && other !== undefined && isSameEpoch(epochOf(one), epochOf(other));
}
