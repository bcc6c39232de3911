// A test runner's environment, such as jsdom, and a `vm` context have built-in classes of their own, so `instanceof` fails for a value
// that was made on the other side. `types` of `node:util` and `Error.isError` recognise most kinds in every realm. These are the rest.

interface BuiltInErrors {
  readonly AggregateError: AggregateError;
  readonly RangeError: RangeError;
  readonly SyntaxError: SyntaxError;
  readonly TypeError: TypeError;
}

/** Whether a value is an error of this built-in class, in any realm. */
export function isBuiltInError<Name extends keyof BuiltInErrors>(
  value: unknown,
  name: Name,
): value is BuiltInErrors[Name] & { readonly name: Name } {
  return Error.isError(value) && value.name === name;
}

/** Whether a value is an `AbortSignal` of Node or of a DOM. */
export function isAbortSignal(value: unknown): value is AbortSignal {
  return tagOf(value) === 'AbortSignal';
}

/** Whether a value is a `URL` of Node or of a DOM. */
export function isUrl(value: unknown): value is URL {
  return tagOf(value) === 'URL';
}

/** Whether a value is an object of no class. Each realm has an `Object.prototype` of its own, so that is not compared. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: object | null = Object.getPrototypeOf(value);
  if (prototype === null || prototype === Object.prototype) return true;
  return Object.getPrototypeOf(prototype) === null && Object.keys(prototype).length === 0;
}

/** The same memory as a `Uint8Array` of this realm, for a library that asks `instanceof`. Under jsdom a `Buffer` is none. */
export function viewInThisRealm(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

function tagOf(value: unknown): unknown {
  return (value as { readonly [Symbol.toStringTag]?: unknown } | null | undefined)?.[Symbol.toStringTag];
}
