import type { kvrpcpb, MethodDefinition, metapb } from '@flotilla/protocol';
import type { ReadPreference } from './config.ts';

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
  /** @deprecated The former name of `onUnknownOutcome`. */
  readonly onDoubt?: (() => void) | undefined;
  readonly method: MethodDefinition<Request, Response>;
  /** Overrides the configured read preference. */
  readonly readPreference?: ReadPreference | undefined;
  /** The request for a region, built anew for each attempt. */
  build(context: kvrpcpb.Context, region: metapb.Region): Request;
}

/** A region's answer that is not a refusal, with the region as it was when it answered. */
export interface RegionAnswer<Response> {
  readonly response: Response;
  readonly region: metapb.Region;
}

/** Tells the request's sender that an attempt may have taken effect. */
export function reportUnknownOutcome(request: Pick<RegionRequest<never, never>, 'onUnknownOutcome' | 'onDoubt'>): void {
  (request.onUnknownOutcome ?? request.onDoubt)?.();
}
