import type { Error as RegionError } from './generated/errorpb.ts';

/**
 * Reasons of `serverIsBusy` that callers decide by. The texts are part of the protocol: nodes of other versions send and compare
 * them.
 */
export const busyReason = {
  diskFull: 'disk full',
  overloaded: 'overloaded',
  tooManySubscriptions: 'too many subscriptions are open',
} as const;

/** Whether a store refuses for this reason. */
export function isBusyBy(error: RegionError, reason: keyof typeof busyReason): boolean {
  return error.serverIsBusy?.reason === busyReason[reason];
}
