// The old forms that programs still import from this package. See `test/compat/README.md`.
import type { Decision } from './entry-rules.ts';
import { withFixedExpiry } from './entry-value.ts';

/** @deprecated The same as `Decision`. */
export type Ruling = Decision;

/** @deprecated The same as `withFixedExpiry`. */
export const stamped = withFixedExpiry;
