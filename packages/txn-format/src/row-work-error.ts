import { FlotillaError } from '@flotilla/runtime';

/** A condition or totals are malformed, break a limit, or meet a value that cannot be decoded. The message is for the caller, and a repetition would not help. */
export class RowWorkError extends FlotillaError {
  override readonly name = 'RowWorkError';
  readonly code = 'invalidArgument';
}
