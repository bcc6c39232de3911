/** A note counts for so many election timeouts. Two are sent in each. */
const electionsOfNote = 3;

/** The notes that a replica has heard lately, by the stores that sent them. */
export class MemberNotes {
  readonly #heard = new Map<number, { readonly note: Uint8Array; readonly tick: number }>();
  #ticks = 0;

  hear(storeId: number, note: Uint8Array): void {
    // A copy, so that the frame in which the message came is not kept.
    this.#heard.set(storeId, { note: Uint8Array.from(note), tick: this.#ticks });
  }

  of(storeId: number): Uint8Array | undefined {
    return this.#heard.get(storeId)?.note;
  }

  /** Returns whether the replica's own note is due. */
  tick(electionTicks: number): boolean {
    const now = this.#ticks++;
    for (const [storeId, { tick }] of this.#heard) {
      if (now - tick > electionsOfNote * electionTicks) this.#heard.delete(storeId);
    }
    return now % Math.ceil(electionTicks / 2) === 0;
  }
}
