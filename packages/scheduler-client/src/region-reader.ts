import { asBuffer, flotillapb } from '@flotilla/protocol';

/** Decodes regions that are listed again and again, of which most are as they were. */
export class RegionReader {
  /** By the text that has their bytes. */
  #former: ReadonlyMap<string, flotillapb.RegionInfo> = new Map();
  #latest = new Map<string, flotillapb.RegionInfo>();

  /** Begins a new list, and forgets the regions that were not in the previous one. */
  begin(): void {
    this.#former = this.#latest;
    this.#latest = new Map();
  }

  /** A region of the list; the same object as in the last one when its bytes are. */
  read(bytes: Uint8Array): flotillapb.RegionInfo {
    const text = asBuffer(bytes).toString('latin1');
    // Decoded from a copy: the fields are views, and would keep the whole answer.
    const region = this.#former.get(text) ?? flotillapb.RegionInfo.decode(asBuffer(Uint8Array.from(bytes)));
    this.#latest.set(text, region);
    return region;
  }
}
