import { metapb, raft_serverpb } from '@flotilla/protocol';

/**
 * Which stores are about to stop, or have stopped by plan. Leadership that went to one of them would cost its region an election timeout.
 *
 * A stopping store says so in each of its messages. The first message of its next run does not, and so takes that back.
 */
export class StoppingStores {
  readonly #storeId: number;
  readonly #others = new Set<number>();
  #isStopping = false;

  constructor(storeId: number) {
    this.#storeId = storeId;
  }

  /** Whether this store is about to stop. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Whether the last message of another store said that it is about to stop. */
  has(storeId: number): boolean {
    return this.#others.has(storeId);
  }

  /** Notes that this store is about to stop. Returns a message of no region for each neighbour, as no other may leave in time. */
  announce(neighbours: Iterable<number>): raft_serverpb.RaftMessage[] {
    this.#isStopping = true;
    const fromPeer = metapb.Peer.create({ storeId: this.#storeId });
    return [...neighbours].map((storeId) =>
      raft_serverpb.RaftMessage.create({ fromPeer, toPeer: metapb.Peer.create({ storeId }) }),
    );
  }

  /** A message of this store as it is sent. */
  mark(message: raft_serverpb.RaftMessage): raft_serverpb.RaftMessage {
    return this.#isStopping ? { ...message, isStopping: true } : message;
  }

  /** Takes in a message of another store. */
  hear({ fromPeer, isStopping }: raft_serverpb.RaftMessage): void {
    if (fromPeer === undefined) return;
    if (isStopping === true) this.#others.add(fromPeer.storeId);
    else if (this.#others.size > 0) this.#others.delete(fromPeer.storeId);
  }
}
