// The old forms that programs still import from this package. See `test/compat/README.md`.
import { Metadata } from '@grpc/grpc-js';
import { leaderTrailers } from './leader-hint.ts';

/** The metadata of a refusal by a member that does not lead, for a server of grpc-js; `leader` is a host:port. */
export function leaderHint(leader: string | undefined): Metadata {
  return Metadata.fromHttp2Headers(leaderTrailers(leader));
}
