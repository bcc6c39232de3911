// A call waits only for what it needs. It may wait while one of its needs is not met, and for a call that holds locks in its footprint. Whatever
// else is stuck meanwhile, and however many calls are, is no excuse.
import { ViolationError } from '../violation-error.ts';
import { type Call, describeCall, type History, never } from './history.ts';

/** The codes of a call that has not got what it waited for. */
const timeoutCodes = new Set(['unavailable', 'outcomeUnknown', 'lockTimeout']);

/** How long a call may take. */
export interface Patience {
  readonly soonMs: number;
  /** The locks of a call that has failed may stay for so long. */
  readonly lockTtlMs: number;
}

/** Returns the number of calls that had no excuse. @throws {ViolationError} if one of them was slow. */
export function checkLiveness({ calls, outages }: History, { lockTtlMs, soonMs }: Patience): number {
  const holders = calls.filter(({ takesLocks }) => takesLocks);
  const isContended = (call: Call): boolean =>
    holders.some(
      (other) =>
        other !== call &&
        other.began.ms <= call.ended.ms &&
        call.began.ms <= other.ended.ms + (other.outcome === 'ok' ? 0 : lockTtlMs) &&
        other.footprint.some((one) => call.footprint.some((own) => own.startsWith(one) || one.startsWith(own))),
    );
  let judged = 0;
  for (const call of calls) {
    const { began, ended, error, needs } = call;
    // Such a call has died with its client, or is no call of the database under test.
    if (ended === never || needs.length === 0) continue;
    if (outages.some(({ fromMs, need, toMs }) => needs.includes(need) && fromMs <= ended.ms && began.ms <= toMs))
      continue;
    const isLate = ended.ms - began.ms > soonMs || timeoutCodes.has(error?.code ?? '');
    if (isLate && !isContended(call)) {
      const cause = error === undefined ? '' : `: ${error.message}`;
      throw new ViolationError(
        `liveness: ${describeCall(call)} has waited, although nothing that it needs was blocked${cause}`,
      );
    }
    if (!isLate) judged += 1;
  }
  return judged;
}
