import type { MachineSubscription } from './region-machine.ts';

/** A subscription that the store, not only the machine, can end, so that the subscriber knows to continue at another replica. */
export class RevocableSubscription implements MachineSubscription {
  readonly #inner: MachineSubscription;
  readonly #onClose: () => void;
  #isCutOff = false;
  #isOver = false;
  #cut: (() => void) | undefined;

  constructor(inner: MachineSubscription, onClose: (self: RevocableSubscription) => void) {
    this.#inner = inner;
    this.#onClose = () => onClose(this);
  }

  get needsNoLeader(): boolean {
    return this.#inner.needsNoLeader === true;
  }

  /** Whether the replica, not the machine, ended the subscription; another replica may then continue it. */
  get isCutOff(): boolean {
    return this.#isCutOff;
  }

  async next(): Promise<Uint8Array | undefined> {
    if (this.#isOver) return undefined;
    const cut = new Promise<undefined>((resolve) => {
      this.#cut = () => resolve(undefined);
    });
    const piece = await Promise.race([this.#inner.next(), cut]);
    this.#cut = undefined;
    if (piece === undefined) this.close();
    return this.#isCutOff ? undefined : piece;
  }

  close(): void {
    if (this.#isOver) return;
    this.#isOver = true;
    this.#onClose();
    this.#inner.close();
    this.#cut?.();
  }

  /** Ends it because the replica can serve it no more. */
  cutOff(): void {
    if (this.#isOver) return;
    this.#isCutOff = true;
    this.close();
  }
}
