/** An error as it crosses between threads: structured clone would lose its name's class and its code. */
export interface PlainError {
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  readonly code: string | undefined;
}

/** Flattens whatever was thrown. */
export function flattenError(thrown: unknown): PlainError {
  if (!Error.isError(thrown)) return { name: 'Error', message: String(thrown), stack: undefined, code: undefined };
  const code = 'code' in thrown && typeof thrown.code === 'string' ? thrown.code : undefined;
  return { name: thrown.name, message: thrown.message, stack: thrown.stack, code };
}

/** An Error with the name, message, stack and code of the one that was flattened. */
export function reviveError(plain: PlainError): Error {
  const error = new Error(plain.message);
  error.name = plain.name;
  if (plain.stack !== undefined) error.stack = plain.stack;
  return plain.code === undefined ? error : Object.assign(error, { code: plain.code });
}
