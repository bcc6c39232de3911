// The old forms that programs still import from this package. See `test/compat/README.md`.
import { backoffMs } from './backoff.ts';
import type { Random } from './random.ts';

/** @deprecated Use {@link backoffMs}, which differs only in the names of its bounds. */
export function retryPauseMs(
  failures: number,
  { retryInitialMs, retryMaxMs }: { readonly retryInitialMs: number; readonly retryMaxMs: number },
  random: Random,
): number {
  return backoffMs(failures, { backoffInitialMs: retryInitialMs, backoffMaxMs: retryMaxMs }, random);
}
