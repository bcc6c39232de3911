// The operators of `where`. They carry a symbol, which no parsed JSON does, so that text from a request always stays a value.
// A call checks their operands, since only it can name the field.
import type { Comparable } from '@flotilla/txn-format';

type OperatorName = 'gt' | 'gte' | 'lt' | 'lte' | 'startsWith' | 'oneOf' | 'has' | 'not' | 'anyOf' | 'allOf';

/** For the compiler alone: a comparison with a field of this type. */
export interface Compared<Part> {
  readonly '~compared': Part;
}

/** For the compiler alone: a test of the elements of a field. */
export interface OfElements<Test, Paths = never> {
  readonly '~elements': Test;
  readonly '~paths': Paths;
}

/** The type of a field without its literals. */
export type Widened<Part> = Part extends string
  ? string
  : Part extends number
    ? number
    : Part extends bigint
      ? bigint
      : Part extends boolean
        ? boolean
        : Part extends Uint8Array
          ? Uint8Array
          : Part;

type PathsIn<Test> =
  Test extends Operator<unknown, infer Paths>
    ? Paths
    : Test extends Comparable | null | undefined
      ? never
      : Exclude<keyof Test, typeof brand>;

/** A part of a condition. `Test` and `Paths` let the compiler check it against the type of the values. */
export class Operator<Test = unknown, Paths = never> {
  // Both are enumerable, so that a spread or a copy through JSON is refused. An empty object would select everything.
  readonly operator: OperatorName;
  readonly operands: readonly unknown[];
  /** For the compiler, which keeps this in the type of a spread and so can refuse that. */
  declare readonly [brand]: true;
  declare protected readonly types: readonly [Test, Paths];

  constructor(operator: OperatorName, operands: readonly unknown[]) {
    this.operator = operator;
    this.operands = operands;
    Object.defineProperty(this, brand, { value: true });
  }
}

/** Marks an operator for every copy of the library that a program has loaded, as a framework's bundles may. */
export const brand = Symbol.for('flotilla.Operator');

/** Whether one of the functions below has made the value, in any copy of the library. */
export function isOperator(value: unknown): value is Operator<unknown, unknown> {
  return typeof value === 'object' && value !== null && brand in value;
}

/** The field is greater than this. */
export function gt<Part extends Comparable>(...limit: [limit: Part]): Operator<Compared<Widened<Part>>> {
  return new Operator('gt', limit);
}

/** The field is at least this. */
export function gte<Part extends Comparable>(...limit: [limit: Part]): Operator<Compared<Widened<Part>>> {
  return new Operator('gte', limit);
}

/** The field is less than this. */
export function lt<Part extends Comparable>(...limit: [limit: Part]): Operator<Compared<Widened<Part>>> {
  return new Operator('lt', limit);
}

/** The field is at most this. */
export function lte<Part extends Comparable>(...limit: [limit: Part]): Operator<Compared<Widened<Part>>> {
  return new Operator('lte', limit);
}

/** The field is a string that begins with this. */
export function startsWith(...beginning: [beginning: string]): Operator<Compared<string>> {
  return new Operator('startsWith', beginning);
}

/** The field equals one of the values of a list. An empty list selects nothing. */
export function oneOf<const Part extends Comparable | null>(
  ...values: [values: readonly Part[] | ReadonlySet<Part>]
): Operator<Part> {
  return new Operator('oneOf', values);
}

/** One element of the array or Set passes the whole test: a value, an operator, or an object of paths that begin at the element. */
export function has<const Test extends Comparable | null | object>(
  ...test: [test: Test]
): Operator<OfElements<Test, PathsIn<Test>>> {
  return new Operator('has', test);
}

/** The opposite of a value, an operator or a whole condition. It also holds where the field is missing, and for an array if no element passes. */
export function not<const Test>(...test: [test: Test]): Operator<Test, PathsIn<Test>> {
  return new Operator('not', test);
}

/** At least one of these holds: whole conditions, or in the place of a field its values and operators. */
export function anyOf<const Tests extends readonly unknown[]>(
  ...tests: Tests
): Operator<Tests[number], PathsIn<Tests[number]>> {
  return new Operator('anyOf', tests);
}

/** All of these hold, as in `{ year: allOf(gte(1900), lt(2000)) }`. */
export function allOf<const Tests extends readonly unknown[]>(
  ...tests: Tests
): Operator<Tests[number], PathsIn<Tests[number]>> {
  return new Operator('allOf', tests);
}
