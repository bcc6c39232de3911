import type { MachineSubscription } from '@flotilla/raftstore';

/** A subscription that sends one piece, and then ends. */
export class SinglePiece implements MachineSubscription {
  #piece: Uint8Array | undefined;

  constructor(piece: Uint8Array) {
    this.#piece = piece;
  }

  async next(): Promise<Uint8Array | undefined> {
    const piece = this.#piece;
    this.#piece = undefined;
    return piece;
  }

  close(): void {
    this.#piece = undefined;
  }
}
