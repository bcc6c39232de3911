/** The base of the errors that Flotilla's calls fail with. An argument of the wrong type may be a plain `TypeError` instead. */
export abstract class FlotillaError extends Error {
  /** Names the kind of failure, and stays the same from version to version. */
  abstract readonly code: string;

  /** Whether the same call is safe to repeat, and can succeed later. It is false where a write may have taken effect unseen. */
  get isRetryable(): boolean {
    return false;
  }

  /** The enumerable fields, with bigints as their digits. `JSON.stringify` would throw for a bigint, in the handler of this very error. */
  toJSON(): Record<string, unknown> {
    return Object.fromEntries(
      Object.entries(this).map(([name, field]) => [name, typeof field === 'bigint' ? String(field) : field]),
    );
  }
}

/** An error whose kinds of failure are one set of codes. A subclass gives itself its `name`. */
export abstract class CodedError<Code extends string> extends FlotillaError {
  readonly code: Code;

  constructor(code: Code, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
