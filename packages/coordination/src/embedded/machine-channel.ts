/** How fresh a call is, and whether it may be repeated. */
export type MachineCallKind =
  /** Goes through the log. Once it may have been sent it is not sent again. */
  | 'write'
  /** Answered by the region's leader after a quorum has confirmed it, and repeated as needed. */
  | 'read'
  /** Answered by any replica from what it has. */
  | 'anyReplicaRead';

/** The options of a call of the machine. */
export interface MachineCallOptions {
  readonly kind: MachineCallKind;
  readonly signal?: AbortSignal | undefined;
  /** The whole time of the call, in milliseconds. */
  readonly timeoutMs: number;
  /** When `timeoutMs` began to run, by the monotonic clock. Defaults to now. */
  readonly sinceMs?: number | undefined;
}

/** A channel to the coordination machine: over the client of a cluster, or straight to a machine in tests. */
export interface MachineChannel {
  /**
   * Sends a call and resolves with the machine's answer, which may be a refusal. Rejects with a `BackendError`: `unavailable` or `timeout`
   * when it certainly took no effect, `outcomeUnknown` for a write whose outcome is unknown, `cancelled`, `closed`, or an error of
   * authentication or permission.
   */
  call(payload: Uint8Array, options: MachineCallOptions): Promise<Uint8Array>;
  /**
   * Opens a subscription; the iteration throws a `BackendError`, `unavailable` when the connection is lost or no replica serves
   * it, and ends without one when the signal aborts or the replica ends it. Nothing is read ahead but for what transport needs.
   */
  subscribe(payload: Uint8Array, signal: AbortSignal): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}
