import type { raft_serverpb } from '@flotilla/protocol';

/** A connection to another store that takes batches of raft messages. */
export interface PeerLink {
  /** Sends a batch; answers whether there is room for another before `onDrain`. */
  write(messages: readonly raft_serverpb.RaftMessage[]): boolean;
  /** Ends the connection; nothing is heard of it any more. */
  close(): void;
}

/** The listener of a link. */
export interface PeerLinkEvents {
  /** The link accepts writes again. */
  readonly onDrain: () => void;
  /** The link is lost; called once, and never after `close`. */
  readonly onEnd: (cause: unknown) => void;
  /** The link will be cut soon, because the certificate of one of its ends is no longer vouched for. */
  readonly onRetired?: () => void;
}
