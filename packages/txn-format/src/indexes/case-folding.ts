// The "canonical caseless match" of the Unicode standard (definition D145). It uses tables of its own and nothing of `normalize` or
// `toLowerCase` beyond ASCII, because their results depend on the Unicode version of Node, and all writers must compute the same rows.
import { caseFoldings, combiningRanks, decompositions } from './unicode-tables.ts';

type Table = ReadonlyMap<number, readonly number[]>;

interface Tables {
  readonly decompositions: Table;
  readonly combiningRanks: Table;
  readonly caseFoldings: Table;
}

const beyondAscii = /[^\0-\x7f]/;
/** The arithmetic of Hangul syllables, from section 3.12 of the standard. */
const hangul = { first: 0xac00, count: 11_172, lead: 0x1100, vowel: 0x1161, tail: 0x11a7, vowels: 21, tails: 28 };

/** Parsed for the first text that is not ASCII. */
let tables: Tables | undefined;

/** A text that is the same for all texts which differ only in case, or in whether their accents are composed. It is decomposed. */
export function foldCase(text: string): string {
  if (!beyondAscii.test(text)) return text.toLowerCase();
  tables ??= {
    decompositions: parsed(decompositions),
    combiningRanks: parsed(combiningRanks),
    caseFoldings: parsed(caseFoldings),
  };
  const points = decomposed(text, tables.decompositions);
  orderMarks(points, tables.combiningRanks);
  let folded = '';
  for (const point of points) {
    const folding = tables.caseFoldings.get(point);
    folded += folding === undefined ? String.fromCodePoint(point) : String.fromCodePoint(...folding);
  }
  return folded;
}

function decomposed(text: string, table: Table): number[] {
  const points: number[] = [];
  for (const character of text) {
    const point = character.codePointAt(0) as number;
    const decomposition = table.get(point) ?? jamoOf(point);
    if (decomposition === undefined) points.push(point);
    else points.push(...decomposition);
  }
  return points;
}

/** `undefined` for what is no Hangul syllable. */
function jamoOf(point: number): number[] | undefined {
  const syllable = point - hangul.first;
  if (syllable < 0 || syllable >= hangul.count) return undefined;
  const open = Math.floor(syllable / hangul.tails);
  const tail = syllable % hangul.tails;
  const jamo = [hangul.lead + Math.floor(open / hangul.vowels), hangul.vowel + (open % hangul.vowels)];
  if (tail > 0) jamo.push(hangul.tail + tail);
  return jamo;
}

/** Sorts each run of combining marks by their classes. Marks of one class keep their order. */
function orderMarks(points: number[], ranks: Table): void {
  const rankOf = (point: number): number => ranks.get(point)?.[0] ?? 0;
  for (let start = 0; start < points.length;) {
    let end = start;
    while (end < points.length && ranks.has(points[end] as number)) end += 1;
    if (end - start > 1) {
      const marks = points.slice(start, end).sort((left, right) => rankOf(left) - rankOf(right));
      for (const [at, mark] of marks.entries()) points[start + at] = mark;
    }
    start = end + 1;
  }
}

function parsed(table: string): Table {
  const values = new Map<number, number[]>();
  let point = 0;
  for (const word of table.trim().split(/\s/)) {
    const [distance, ...numbers] = word.split('.');
    point += Number.parseInt(distance || '1', 36);
    values.set(
      point,
      numbers.map((digits) => Number.parseInt(digits, 36)),
    );
  }
  return values;
}
