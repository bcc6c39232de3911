/** Who waits for the answer to a single request. */
export interface UnaryCaller {
  /** Stands for the connection: the same object for all its calls. */
  readonly connection?: object | undefined;
  /** Whether the caller has given the call up. */
  isGone?(): boolean;
  /** The timeout of a call of gRPC, which is infinite if the caller has named none. */
  readonly timeoutMs?: number | undefined;
}

/** What travels beside a single request, whichever transport has brought it. */
export interface UnaryCall extends UnaryCaller {
  /** The cluster that the caller has named, if any. */
  readonly namedCluster: string | undefined;
  /** Checks the decoded request against the caller's permissions, and returns the request that is to run. Throws a refusal. */
  readonly admit: <Request>(request: Request) => Request;
  /** Tells the guard of the answer, before it is sent. */
  readonly noteAnswer: (response: unknown) => void;
}

/** A single call's origin. */
export interface CallOrigin extends Pick<UnaryCaller, 'isGone'> {
  readonly namedCluster: string | undefined;
  /** The caller's login token. */
  readonly token: string | undefined;
}

/** A method as one connection may call it. Frames and gRPC serve the same list of these. */
export interface BoundMethod {
  /** Whether an answer may be so large that the call has to wait for room in the connection's budget. */
  readonly isPaced: boolean;
  /** Resolves with the encoded answer. Rejects with a `CallStatus`. */
  answer(request: Buffer, origin: CallOrigin): Promise<Uint8Array>;
}
