/**
 * A first-in first-out queue over a circular array that doubles when it is full; push and shift are O(1) amortised.
 *
 * Invariant: the array's size is a power of two, and slots outside [front, front + length) are undefined, so that nothing
 * that has left the queue is kept alive by it.
 */
export class Ring<Item> {
  #slots: (Item | undefined)[] = new Array(16).fill(undefined);
  #front = 0;
  #length = 0;

  get length(): number {
    return this.#length;
  }

  get oldest(): Item | undefined {
    return this.#slots[this.#front];
  }

  push(item: Item): void {
    if (this.#length === this.#slots.length) this.#grow();
    this.#slots[(this.#front + this.#length) & (this.#slots.length - 1)] = item;
    this.#length += 1;
  }

  /** Takes the oldest item; undefined when the ring is empty. */
  shift(): Item | undefined {
    if (this.#length === 0) return undefined;
    const item = this.#slots[this.#front];
    this.#slots[this.#front] = undefined;
    this.#front = (this.#front + 1) & (this.#slots.length - 1);
    this.#length -= 1;
    return item;
  }

  /** Moves up to `most` of the oldest items to the end of `into`; returns how many. */
  drain(into: Item[], most: number): number {
    const count = Math.min(most, this.#length);
    const slots = this.#slots;
    const mask = slots.length - 1;
    let front = this.#front;
    for (let moved = 0; moved < count; moved += 1) {
      into.push(slots[front] as Item);
      slots[front] = undefined;
      front = (front + 1) & mask;
    }
    this.#front = front;
    this.#length -= count;
    return count;
  }

  #grow(): void {
    const size = this.#slots.length;
    const items = [...this.#slots.slice(this.#front), ...this.#slots.slice(0, this.#front)];
    this.#slots = [...items, ...new Array<undefined>(size).fill(undefined)];
    this.#front = 0;
  }
}
