// JSON can hold numbers that JavaScript would write differently: a 64-bit id, `1e400` or `12.50`. A change of other fields keeps their text.

/** A number as its stored text, which `JSON.stringify` writes unchanged. */
export interface NumberText {
  readonly rawJSON: string;
}

/** The calls of `JSON` for the source text of values. */
interface SourceAccess {
  parse(
    text: string,
    revive: (name: string, value: unknown, context: { readonly source?: string }) => unknown,
  ): unknown;
  rawJSON(text: string): NumberText;
  isRawJSON(value: unknown): value is NumberText;
}

const json = JSON as unknown as SourceAccess;

/** The texts that were made here, as against those that a program has made with `JSON.rawJSON`. */
const storedTexts = new WeakSet<NumberText>();

/** Finds each number whose text JavaScript would change, and some others. A reviver takes several times as long as a plain parse. */
const unusualNumber = /(?:^|[:,[])\s*(?:-0|-?(?:[\d.]{16,}|[\d.]+[eE][-+]?\d+|\d+\.\d*0|0\.0{6}\d+))(?:[\s,\]}]|$)/;

/** False for a JSON text whose numbers JavaScript would all write as they are, and so for each text that JavaScript has written. */
export function hasNumberText(text: string): boolean {
  return unusualNumber.test(text) && JSON.stringify(JSON.parse(text)) !== text;
}

/** As `JSON.parse`, with a `NumberText` for each number that JavaScript would write differently. */
export function parseKeepingNumbers(text: string): unknown {
  if (!hasNumberText(text)) return JSON.parse(text);
  return json.parse(text, (_, value, { source = '' }) =>
    typeof value === 'number' && String(value) !== source ? numberTextOf(source) : value,
  );
}

/** Whether a part of what `parseKeepingNumbers` gives is a number's text. */
export function isNumberText(part: unknown): part is NumberText {
  return json.isRawJSON(part);
}

/** The text of a number, for `JSON.stringify`. */
export function numberTextOf(text: string): NumberText {
  const made = json.rawJSON(text);
  storedTexts.add(made);
  return made;
}

/** Whether a part of a value is a program's own `JSON.rawJSON`, which no read would give back. */
export function isGivenRawJson(part: unknown): boolean {
  return json.isRawJSON(part) && !storedTexts.has(part);
}

/** Whether a JavaScript number loses digits of this text. `12.50` loses none. */
export function isRounded({ rawJSON }: NumberText): boolean {
  const digitsOf = (text: string) => /[1-9](?:\d*[1-9])?/.exec(text.replace(/e.*/i, '').replace('.', ''))?.[0];
  return digitsOf(rawJSON) !== digitsOf(String(Number(rawJSON)));
}

/** Why a structured value cannot take the place of the JSON that has this number. */
export function roundingReason({ rawJSON }: NumberText): string {
  return `the stored JSON has a number of ${rawJSON.length} characters, which a structured value would round; open the collection with values: 'json', or replace the entry with put`;
}
