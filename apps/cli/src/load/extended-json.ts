// `mongoexport` writes what JSON lacks as an object of one member, such as `{"$oid":"…"}`, which no condition would find.
// Source: MongoDB Extended JSON (v2), in its relaxed and its canonical form.

/** Every document of MongoDB has this field. Other documents keep their members whose names begin with `$`. */
export const mongoKeyField = '_id';

/** What `JSON.rawJSON` gives. */
interface Digits {
  readonly rawJSON: string;
}

const jsonNumber = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$/i;
const numberMarks = ['$numberInt', '$numberLong', '$numberDouble', '$numberDecimal'];
const uuidSubtype = '04';

/** Whether a text of JSON without white space has a mark that `withoutExtendedJson` may replace. */
export function hasExtendedJson(json: string): boolean {
  return /\{"\$(?:oid|date|binary|number(?:Int|Long|Double|Decimal))":/.test(json);
}

/** The id in a cell that `mongoexport` has written into a table; `undefined` for any other cell. */
export function objectIdOfCell(cell: string): string | undefined {
  return /^ObjectId\(([0-9a-f]{24})\)$/.exec(cell)?.[1];
}

/**
 * A text of JSON with ids as texts, and with numbers that keep all their digits. Times and bytes become texts too, or the marks of typed
 * JSON for a collection of structured values. Rarer types, such as regular expressions, stay as they are.
 *
 * @throws {RangeError} for a value that JSON cannot hold.
 */
export function withoutExtendedJson(json: string, values: 'json' | 'structured'): string {
  const isTyped = values === 'structured';
  const numberOf = (text: string): unknown => {
    const isLong = /^-?\d+$/.test(text) && !Number.isSafeInteger(Number(text));
    if (jsonNumber.test(text)) return isTyped && isLong ? { $bigint: text } : JSON.rawJSON(text);
    if (isTyped) return { $number: text };
    throw new RangeError(`JSON has no number ${JSON.stringify(text.slice(0, 40))}; --values structured keeps it`);
  };
  const revive = (_name: string, value: unknown, context?: { source?: string }): unknown => {
    if (typeof value === 'number') return numberOf(context?.source ?? String(value));
    const [only, other] = typeof value === 'object' && value !== null ? Object.entries(value) : [];
    if (only === undefined || other !== undefined) return value;
    const [mark, operand] = only;
    if (mark === '$oid' && typeof operand === 'string') return operand;
    if (numberMarks.includes(mark) && typeof operand === 'string') return numberOf(operand);
    if (mark === '$date') return isTyped ? { $date: isoTimeOf(operand) } : isoTimeOf(operand);
    if (mark !== '$binary' || typeof operand?.base64 !== 'string') return value;
    if (operand.subType === uuidSubtype) return uuidOf(operand.base64);
    return isTyped ? { $bytes: operand.base64 } : operand.base64;
  };
  return JSON.stringify(JSON.parse(json, revive));
}

/** In the form of `toISOString`, so that the texts sort as the times do. */
function isoTimeOf(time: unknown): string {
  try {
    const instant = JSON.isRawJSON(time)
      ? Temporal.Instant.fromEpochMilliseconds(Number((time as Digits).rawJSON))
      : Temporal.Instant.from(time as string);
    return new Date(instant.epochMilliseconds).toISOString();
  } catch {
    throw new RangeError(`"$date" must be an ISO time with its zone, got ${JSON.stringify(time).slice(0, 40)}`);
  }
}

function uuidOf(base64: string): string {
  return Buffer.from(base64, 'base64')
    .toString('hex')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
