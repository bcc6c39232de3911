/** A snapshot from its generation until its receivers have installed it. */
export interface Copy {
  isNeeded(): boolean;
  /** Removes the files. */
  discard(): void;
}

/** One snapshot is generated, one sent, and one installed. */
const slots = 3;

/**
 * Lets a store have only a few snapshots under way. The parts of a region that was split are all needed at the same moment, and their
 * files together would take as much disk as those of the whole.
 *
 * Invariant: a slot is held for a limited time, so a receiver that is stuck does not stop the others.
 */
export class CopySlots {
  readonly #holdMs: number;
  readonly #held = new Map<number, { readonly copy: Copy; readonly endMs: number }>();

  constructor(holdMs: number) {
    this.#holdMs = holdMs;
  }

  /** Whether the region has a slot now. */
  take(regionId: number, copy: Copy, nowMs: number): boolean {
    for (const [id, held] of this.#held) {
      if (!held.copy.isNeeded()) held.copy.discard();
      else if (nowMs < held.endMs) continue;
      this.#held.delete(id);
    }
    if (!this.#held.has(regionId) && this.#held.size < slots)
      this.#held.set(regionId, { copy, endMs: nowMs + this.#holdMs });
    return this.#held.has(regionId);
  }
}
