/** A call to a peer. */
export interface PeerCall {
  /** The path after `/discovery/`, query string included; POST if there is a body, GET otherwise. */
  readonly name: string;
  /** A form. */
  readonly body?: string | undefined;
  /** The peer has not answered when nothing has come from it for so long. */
  readonly timeoutMs: number;
  /** Gives the call up. */
  readonly signal?: AbortSignal | undefined;
}

/** The answer of a peer. */
export interface PeerAnswer {
  readonly status: number;
  readonly text: string;
  /** Whether the peer takes many changes in one request. */
  readonly takesBatches: boolean;
  /** The peer's wall clock, in milliseconds since 1970; undefined where it does not tell. */
  readonly wallMs: number | undefined;
}

/** The transport to other nodes. */
export interface PeerNetwork {
  /** Rejects when the peer gives no answer. */
  call(address: string, call: PeerCall): Promise<PeerAnswer>;
}
