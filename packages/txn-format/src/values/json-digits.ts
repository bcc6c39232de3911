// An integer in JSON has the value of its digits, also where a JavaScript number would round it.

type Reviver = (name: string, value: unknown, context?: { readonly source?: string }) => unknown;

/** Written out, this lets V8 skip most characters, and takes a tenth of the time of `\d{16}`. */
const sixteenDigits = /\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d/;
/** Finds each integer beyond 2^53. A string of digits, such as an id, is mostly passed over, since a quote precedes it. */
const longInteger = /(?:^|[:,[\s-])\d{16}/;
/** Below 256^255, which is the limit of a bigint in an index. A longer integer is an infinity. */
const integer = /^-?\d{16,614}$/;

const withExactIntegers: Reviver = (_, value, context) =>
  typeof value === 'number' ? valueOfDigits(value, context?.source ?? '') : value;

/** As `JSON.parse`, with a bigint for each integer that a number would change. A reviver takes several times as long, so few texts get one. */
export function parseExactJson(text: string): unknown {
  return sixteenDigits.test(text) && longInteger.test(text) ? JSON.parse(text, withExactIntegers) : JSON.parse(text);
}

/** The value that a number has once it is stored as JSON. JavaScript writes 2^60, which ends in 976, as 1152921504606847000. */
export function asWrittenInJson(number: number): number | bigint {
  return valueOfDigits(number, String(number));
}

/** The inverse of `asWrittenInJson`. A bigint whose digits no number has stays one. */
export function asReadFromJson(digits: bigint): number | bigint {
  return String(Number(digits)) === String(digits) ? Number(digits) : digits;
}

function valueOfDigits(nearest: number, text: string): number | bigint {
  if (Number.isSafeInteger(nearest) || !integer.test(text)) return nearest;
  const exact = BigInt(text);
  return exact < nearest || exact > nearest ? exact : nearest;
}
