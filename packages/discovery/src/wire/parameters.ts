import { parse } from 'node:querystring';

/** A parameter that is missing or malformed; the message is for whoever sent it. */
export class ParameterError extends Error {
  readonly code = 'invalidParameter';
  override readonly name = 'ParameterError';
}

/** Numbers of the protocol are signed 64-bit integers. */
const largestInteger = 2n ** 63n - 1n;

/** No bound on the number of parameters: the size of the request is one already. */
const unbounded = { maxKeys: 0 };

/** The parameters of a request: those of its form, then those of its query string. */
export class Parameters {
  readonly #form: NodeJS.Dict<string | string[]> | undefined;
  readonly #query: NodeJS.Dict<string | string[]> | undefined;

  constructor(form: string, query: string) {
    this.#form = form === '' ? undefined : parse(form, undefined, undefined, unbounded);
    this.#query = query === '' ? undefined : parse(query, undefined, undefined, unbounded);
  }

  /** The first value of that name; empty when there is none. */
  text(name: string): string {
    return firstOf(this.#form?.[name]) || firstOf(this.#query?.[name]);
  }

  /** @throws {ParameterError} when it is missing or empty. */
  required(name: string): string {
    const value = this.text(name);
    if (value === '') throw new ParameterError(`${name} is missing`);
    return value;
  }

  /** All values of that name but the empty ones. */
  list(name: string): string[] {
    return [...allOf(this.#form?.[name]), ...allOf(this.#query?.[name])].filter((value) => value !== '');
  }

  /**
   * An integer; 0 when it is missing.
   *
   * @throws {ParameterError} when the value is not a 64-bit integer.
   */
  integer(name: string): bigint {
    return integerOf(name, this.text(name));
  }

  integers(name: string): bigint[] {
    return this.list(name).map((text) => integerOf(name, text));
  }

  flag(name: string): boolean {
    const value = this.text(name);
    return value === 'true' || value === '1' || value === 't';
  }
}

function firstOf(value: string | string[] | undefined): string {
  return (typeof value === 'string' ? value : value?.find((text) => text !== '')) ?? '';
}

function allOf(value: string | string[] | undefined): string[] {
  return typeof value === 'string' ? [value] : (value ?? []);
}

function integerOf(name: string, text: string): bigint {
  if (text === '') return 0n;
  // Twenty-five digits leave room for zeros in front and keep the conversion cheap.
  const value = /^-?\d{1,25}$/.test(text) ? BigInt(text) : undefined;
  if (value === undefined || value > largestInteger || value < -largestInteger - 1n) {
    throw new ParameterError(`${name} is not a 64-bit integer: ${JSON.stringify(text.slice(0, 60))}`);
  }
  return value;
}
