import type { Mailbox, SendOutcome } from '@flotilla/actor';
import type { WriteFlow } from '@flotilla/engine';
import type { ApplyMessage } from '../apply/message.ts';

/** A task of this size is a backlog. A follower that keeps up gets a few entries at a time. */
const backlogBytes = 512 * 1024;
/** Write buffers of room that a backlog leaves to the store's other writes. */
const sparedBuffers = 1.5;

/** The parts of the store around the gate. */
export interface BacklogGateOptions {
  readonly flow: Pick<WriteFlow, 'debt'> | undefined;
  readonly applyMailbox: Pick<Mailbox<ApplyMessage>, 'send'>;
  readonly isLeader: (regionId: number) => boolean;
  /** Receives each change of the bytes that are held. They must not count as a full apply queue, which refuses all commands. */
  readonly onHeld: (bytes: number) => void;
}

/**
 * Keeps a follower's backlog from the apply worker while level 0 is nearly full. Nobody has paced the entries with which a follower
 * catches up. If they filled level 0, the apply worker would stand still for all regions, also for those that this store leads.
 *
 * A peer hands over one task at a time, so the gate holds at most one for each region. The rest of the backlog stays in the raft log.
 */
export class BacklogGate {
  readonly #options: BacklogGateOptions;
  readonly #held = new Map<number, { readonly message: ApplyMessage; readonly bytes: number }>();

  constructor(options: BacklogGateOptions) {
    this.#options = options;
  }

  /** Passes a message to the apply worker, or holds it. A message takes along the task of its region that is held. */
  send(message: ApplyMessage): SendOutcome {
    this.#release(message.regionId);
    if (message.type === 'apply' && message.proposals === undefined && this.#spareBytes() <= 0) {
      const bytes = message.entries.reduce((sum, { data }) => sum + data.length, 0);
      if (bytes >= backlogBytes && !this.#options.isLeader(message.regionId)) {
        this.#held.set(message.regionId, { message, bytes });
        this.#options.onHeld(bytes);
        return 'accepted';
      }
    }
    return this.#options.applyMailbox.send(message);
  }

  /** Passes on the tasks for which there is room now, and those of peers that have become leaders. */
  review(): void {
    let spareBytes = this.#spareBytes();
    for (const [regionId, { bytes }] of this.#held) {
      if (spareBytes <= 0 && !this.#options.isLeader(regionId)) continue;
      spareBytes -= bytes;
      this.#release(regionId);
    }
  }

  #release(regionId: number): void {
    const held = this.#held.get(regionId);
    if (held === undefined) return;
    this.#held.delete(regionId);
    this.#options.onHeld(-held.bytes);
    this.#options.applyMailbox.send(held.message);
  }

  #spareBytes(): number {
    const debt = this.#options.flow?.debt;
    if (debt === undefined || debt.debtBytes === 0) return Number.POSITIVE_INFINITY;
    return debt.roomBytes - sparedBuffers * debt.writeBufferBytes;
  }
}
