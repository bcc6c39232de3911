/** The most items of one request, and roughly the most bytes: what a store takes at once, with room to spare. */
const maxPartItems = 256;
const maxPartBytes = 1024 * 1024;

/** Sorts items into parts, each of which fits into one request to one region. */
export class Parting<Item> {
  readonly parts: Item[][] = [];
  readonly #sizeOf: (item: Item) => number;
  /** The part that takes a region's next item. */
  readonly #open = new Map<number, { readonly part: Item[]; bytes: number }>();

  constructor(sizeOf: (item: Item) => number) {
    this.#sizeOf = sizeOf;
  }

  add(item: Item, regionId: number): void {
    const bytes = this.#sizeOf(item);
    const open = this.#open.get(regionId);
    if (open !== undefined && open.part.length < maxPartItems && open.bytes + bytes <= maxPartBytes) {
      open.part.push(item);
      open.bytes += bytes;
      return;
    }
    const part = [item];
    this.#open.set(regionId, { part, bytes });
    this.parts.push(part);
  }
}
