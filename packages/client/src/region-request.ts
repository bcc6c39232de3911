import type { errorpb, kvrpcpb, MethodDefinition, metapb, raft_cmdpb } from '@flotilla/protocol';
import type { CallOptions } from './call-deadline.ts';
import type { ReadPreference } from './config.ts';

/** The options of a call to a region. */
export interface RegionCallOptions extends CallOptions {
  /** When `timeoutMs` began to run, by the monotonic clock, for a call that is one step of its caller's. Defaults to now. */
  readonly sinceMs?: number | undefined;
}

/** Every response can tell that the region refused the request. */
export interface RegionResponse {
  readonly regionError: errorpb.Error | undefined;
}

/** A request for one region, and how it is sent. */
export interface RegionRequest<Request, Response> {
  /** Names the call in errors. */
  readonly name: string;
  /** The key that decides the region. */
  readonly key: Uint8Array;
  /** Whether sending it twice could matter. */
  readonly isWrite: boolean;
  /** Called for each attempt whose outcome is unknown. The attempt may have taken effect, or may yet. */
  readonly onUnknownOutcome?: (() => void) | undefined;
  readonly method: MethodDefinition<Request, Response>;
  /** The work that the request is, as `weightOf` counts it; 1 unless given. */
  readonly weight?: number | undefined;
  /** Overrides the configured read preference. */
  readonly readPreference?: ReadPreference | undefined;
  /** The request for a region, built anew for each attempt. */
  build(context: kvrpcpb.Context, region: metapb.Region): Request;
  /** The request as a command of the store itself, which a store of this process runs without a promise; `undefined` if it is none. */
  toCommand?(): raft_cmdpb.Request | undefined;
  /** The response for that command's result. Needed with `toCommand`. */
  fromCommand?(result: raft_cmdpb.RaftCmdResponse): Response;
}

/** A region's answer that is not a refusal, with the region as it was when it answered. */
export interface RegionAnswer<Response> {
  readonly response: Response;
  readonly region: metapb.Region;
}
