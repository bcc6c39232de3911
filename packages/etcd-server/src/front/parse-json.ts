/** Nesting that is taken. Messages are converted by recursion, and the deepest transaction that is allowed stays far below this. */
const maxDepth = 1_000;
/** Values that one text may have. Each costs far more than its two bytes. */
const maxValues = 10_000;
/** A double cannot hold every whole number of this many digits. */
const longInteger = /^-?[1-9]\d{15,}$/;
/** Follows the name of a field, which must not be a number. */
const colon = /\s*:/y;

const code = (character: string): number => character.charCodeAt(0);
const [quote, backslash] = [code('"'), code('\\')];
const opening = new Set([...'{['].map(code));
const closing = new Set([...'}]'].map(code));
const withinNumber = new Set([...'0123456789+-.eE'].map(code));

/**
 * Parses JSON values that follow each other, in one pass over the text. Whole numbers of sixteen digits and more stay exact: they come as
 * text, which a message's 64-bit fields take too. Lease ids are such numbers, and some clients send them without quotes.
 *
 * @throws {SyntaxError}
 */
export function parseJsonValues(text: string): unknown[] {
  const values: unknown[] = [];
  /** The current value's text up to `copied`. */
  let value = '';
  let copied = 0;
  let depth = 0;
  for (let at = 0; at < text.length;) {
    const first = text.charCodeAt(at);
    const end = tokenEnd(text, at);
    if (first !== quote && end - at >= 16 && longInteger.test(text.slice(at, end)) && !isColonAt(text, end)) {
      value += `${text.slice(copied, at)}"${text.slice(at, end)}"`;
      copied = end;
    }
    at = end;
    if (opening.has(first) && ++depth > maxDepth)
      throw new SyntaxError(`the JSON is nested more than ${maxDepth} deep`);
    if (closing.has(first) && --depth <= 0) {
      if (values.length === maxValues) throw new SyntaxError(`the body has more than ${maxValues} messages`);
      values.push(JSON.parse(value + text.slice(copied, at)));
      [value, copied] = ['', at];
    }
  }
  const rest = value + text.slice(copied);
  return rest.trim() === '' ? values : [...values, JSON.parse(rest)];
}

function isColonAt(text: string, at: number): boolean {
  colon.lastIndex = at;
  return colon.test(text);
}

/** The end of the string or the number that begins at a place; else of the character there. */
function tokenEnd(text: string, start: number): number {
  const first = text.charCodeAt(start);
  let at = start + 1;
  if (first === quote) {
    for (let next = text.charCodeAt(at); at < text.length && next !== quote; next = text.charCodeAt(at)) {
      at += next === backslash ? 2 : 1;
    }
    if (at >= text.length) throw new SyntaxError('the JSON ends within a string');
    return at + 1;
  }
  if (withinNumber.has(first)) while (withinNumber.has(text.charCodeAt(at))) at += 1;
  return at;
}
