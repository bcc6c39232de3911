/** An item's link in a `Line`. */
export interface Link<Item> {
  readonly item: Item;
  older: Link<Item> | undefined;
  newer: Link<Item> | undefined;
}

/** A first-in first-out list that any item can leave in constant time. A `Set` would be slow to find its first item after many deletions. */
export class Line<Item> {
  oldest: Link<Item> | undefined;
  newest: Link<Item> | undefined;
  size = 0;

  add(item: Item): Link<Item> {
    const link: Link<Item> = { item, older: this.newest, newer: undefined };
    if (this.newest === undefined) this.oldest = link;
    else this.newest.newer = link;
    this.newest = link;
    this.size += 1;
    return link;
  }

  /** `link` must be in this line. It forgets its neighbours, or one that has reached the old generation would keep all later ones alive. */
  delete(link: Link<Item>): void {
    const { newer, older } = link;
    link.newer = undefined;
    link.older = undefined;
    if (older === undefined) this.oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.newest = older;
    else newer.older = older;
    this.size -= 1;
  }
}
