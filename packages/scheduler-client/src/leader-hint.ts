import type { StatusError } from '@flotilla/rpc';
import { isDialable } from '@flotilla/runtime';

/** The trailer by which a member of the scheduler that does not lead refuses a call: where the leading one is, if it knows. */
const refusalKey = 'flotilla-scheduler-leader';
const unknownLeader = 'unknown';

/** The trailers of a refusal by a member that does not lead; `leader` is a host:port. */
export function leaderTrailers(leader: string | undefined): Readonly<Record<string, string>> {
  return { [refusalKey]: leader ?? unknownLeader };
}

/** A refusal by a member that is not the leader. The call had no effect. */
export interface MemberRefusal {
  /** host:port of the leading member. */
  readonly leader: string | undefined;
}

/** Reads the refusal out of an error, or out of its cause; undefined when the call failed in another way. */
export function memberRefusal(error: unknown): MemberRefusal | undefined {
  if (!Error.isError(error)) return undefined;
  // The trailers are those of a server that may be anything.
  const leader = (error as Partial<StatusError>).trailers?.[refusalKey];
  if (typeof leader !== 'string') return error.cause === undefined ? undefined : memberRefusal(error.cause);
  return { leader: isDialable(leader) ? leader : undefined };
}
