import type { raft_cmdpb } from '@flotilla/protocol';
import type { Entry } from '@flotilla/raft';
import { assert } from '@flotilla/runtime';
import { failed, staleCommand } from '../region-error.ts';
import type { Reply } from '../reply.ts';

/** A command in the log that waits for its entry to be applied. */
export interface Proposal {
  readonly index: number;
  readonly term: number;
  /** The command as it was before encoding, so that the leader need not decode its own entries. */
  readonly request: raft_cmdpb.RaftCmdRequest;
  /** Replaced by a reply that does nothing when the caller is answered before the entry is applied. */
  reply: Reply;
  readonly proposedAtMs: number;
}

/**
 * Commands of one region that have been proposed and not applied.
 *
 * Proposals outlive their leader's term: whether an entry was overwritten is only known when its index, or an entry of a newer
 * term before it, is applied. The same term at its index means that it is the command's own entry, another term that the
 * command can never take effect.
 *
 * That holds for an entry that this peer has overwritten too: with five voters, another peer may still have the entry, be elected
 * and commit it (figure 8 of the Raft paper). So an index that is proposed again has several proposals.
 *
 * Invariant: the queue is ordered by index, then by term.
 */
export class ProposalQueue {
  /** Places before `#front` are empty: a busy queue seldom runs dry, and would keep applied commands in memory until then. */
  #waiting: (Proposal | undefined)[] = [];
  #front = 0;

  get length(): number {
    return this.#waiting.length - this.#front;
  }

  push(proposal: Proposal): void {
    const { index, term } = proposal;
    let position = this.#waiting.length;
    while (position > this.#front && (this.#waiting[position - 1]?.index ?? 0) > index) position -= 1;
    const before = position > this.#front ? this.#waiting[position - 1] : undefined;
    if (before?.index === index) assert(before.term < term, 'one term proposes an index once', { index, term });
    if (position === this.#waiting.length) this.#waiting.push(proposal);
    else this.#waiting.splice(position, 0, proposal);
  }

  /** Takes the proposals of `entries`, aligned with them; proposals whose place another entry took are answered. */
  take(entries: readonly Entry[]): readonly (Proposal | undefined)[] | undefined {
    if (this.length === 0) return undefined;
    let taken: (Proposal | undefined)[] | undefined;
    for (const [position, entry] of entries.entries()) {
      for (let next = this.#waiting[this.#front]; next !== undefined; next = this.#waiting[this.#front]) {
        // Behind an entry of a newer term there is none of an older, and in an idle region perhaps none at all.
        if (next.index > entry.index && next.term >= entry.term) break;
        this.#waiting[this.#front] = undefined;
        this.#front += 1;
        if (next.index === entry.index && next.term === entry.term) {
          taken ??= new Array<Proposal | undefined>(entries.length).fill(undefined);
          taken[position] = next;
        } else {
          next.reply(failed(staleCommand(), entry.term));
        }
      }
    }
    this.#shrink();
    return taken;
  }

  /** Removes and returns all proposals, or those up to `index`. The caller answers them. */
  drain(upToIndex: number = Number.POSITIVE_INFINITY): Proposal[] {
    const left = this.#waiting.filter((proposal) => proposal !== undefined);
    const drained = left.filter((proposal) => proposal.index <= upToIndex);
    this.#waiting = left.slice(drained.length);
    this.#front = 0;
    return drained;
  }

  #shrink(): void {
    if (this.#front === this.#waiting.length) {
      this.#waiting = [];
      this.#front = 0;
    } else if (this.#front > 1024 && this.#front * 2 > this.#waiting.length) {
      this.#waiting = this.#waiting.slice(this.#front);
      this.#front = 0;
    }
  }
}
