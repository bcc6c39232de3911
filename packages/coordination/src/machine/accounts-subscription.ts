import { coordinationpb } from '@flotilla/protocol';
import type { MachineSubscription } from '@flotilla/raftstore';
import type { Accounts } from './accounts.ts';

/** The subscribers to changes of users and permissions. */
export class AccountsFollowers {
  readonly #accounts: () => Accounts;
  readonly #open = new Set<AccountsSubscription>();

  constructor(accounts: () => Accounts) {
    this.#accounts = accounts;
  }

  subscribe(): MachineSubscription {
    const subscription = new AccountsSubscription(this.#accounts, () => this.#open.delete(subscription));
    this.#open.add(subscription);
    return subscription;
  }

  /** Tells the subscribers that the accounts may have changed. */
  wake(): void {
    for (const subscription of this.#open) subscription.wake();
  }

  close(): void {
    for (const subscription of [...this.#open]) subscription.close();
  }
}

/** Gives the accounts as they are, and again whenever they have changed. Changes that nobody has read in between are left out. */
class AccountsSubscription implements MachineSubscription {
  readonly #accounts: () => Accounts;
  readonly #onClose: () => void;
  #told: Uint8Array | undefined;
  #isClosed = false;
  #resume = (): void => {};

  constructor(accounts: () => Accounts, onClose: () => void) {
    this.#accounts = accounts;
    this.#onClose = onClose;
  }

  async next(): Promise<Uint8Array | undefined> {
    while (!this.#isClosed) {
      const piece = coordinationpb.AccountsPiece.encode(this.#accounts().describe());
      if (this.#told === undefined || Buffer.compare(piece, this.#told) !== 0) {
        this.#told = piece;
        return piece;
      }
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
    }
    return undefined;
  }

  wake(): void {
    this.#resume();
  }

  close(): void {
    this.#isClosed = true;
    this.#onClose();
    this.#resume();
  }
}
