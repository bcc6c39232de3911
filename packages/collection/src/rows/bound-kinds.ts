// Parts of different kinds have an order, so `gt: '5'` selects every number, and `equals: '5'` none. Only the stored data tell that a bound
// has the wrong kind. A client looks at them until a form of call has proved right or wrong, and then never again.
import { withinCall } from '@flotilla/client';
import { compareKeys, prefixEnd } from '@flotilla/region';
import type { PairReader } from '@flotilla/txn-client';
import { TransactionError } from '@flotilla/txn-client';
import {
  type Condition,
  contentStartOf,
  decodedContent,
  type IndexRows,
  isIndexPart,
  type RowField,
  valueAt,
} from '@flotilla/txn-format';
import { invalid, type ReadOptions, shown } from '../call-options.ts';
import { admittedItems } from '../entries/admitted-items.ts';
import type { CollectionShape, StoredRange } from '../entries/collection-shape.ts';
import type { Comparisons } from '../entries/key-range.ts';
import { comparisons, isBeyondJson, kindOf, partsIn } from '../entries/part-bounds.ts';
import { conditionIn } from './where.ts';

/** Follows the first read of a call, and warns of bounds of the wrong kind. It never fails the call. */
export type KindCheck = (hasFound: boolean) => Promise<void>;

type Shape = CollectionShape<unknown, unknown>;
type Range = Comparisons<unknown> & { readonly [Name in 'equals' | 'prefix' | (typeof places)[number]]?: unknown };

/** The text of a warning, `true` if the kinds fit, and `undefined` if the data do not tell yet. */
type Verdict = string | true | undefined;

type Question = (reader: PairReader) => Promise<Verdict>;
type Span = Pick<StoredRange, 'end' | 'start'>;

/** A question to the stored data. `form` is the same for calls that differ only in their values. */
interface Doubt {
  readonly form: string;
  /** Whether an entry that the call has found settles the question. */
  readonly isEquality?: boolean;
  /** Copies what it needs of the caller's arguments. */
  readonly prepare: () => Question;
}

/** Keys that consist of parts: tuple keys, or the rows of an index. */
interface PartedKeys {
  readonly id: string;
  readonly maxParts: number;
  /** Then a part that JSON cannot hold has had its warning. */
  readonly isJson?: boolean;
  readonly keyOf: (parts: readonly unknown[]) => Uint8Array;
  readonly place: () => string;
  readonly partName: (at: number) => string;
}

/** What a condition compares one field with. It fits if the field is stored as any of these kinds. */
interface Limit {
  readonly name: string;
  readonly path: string;
  readonly kinds: readonly string[];
}

/** What a look at the data needs of a client. */
interface Snapshots {
  readonly snapshotReader: (options: ReadOptions) => Promise<PairReader>;
}

/** What a client knows: for each form the number of its calls, or `settled`. */
interface Client {
  readonly deps: Snapshots;
  readonly forms: Map<string, number>;
}

const places = ['start', 'after', 'end'] as const;
const settled = -1;
/** The limit is for programs that make up the names of their collections. */
const maxForms = 1_000;
const maxLookMs = 2_000;
const sampledEntries = 8;
/** By the byte with which a part begins. A descending field has 254 less that, and null has 0. */
const kindsByType = [
  undefined,
  'bytes',
  'a string',
  'a number',
  'a bigint',
  'a bigint',
  'a boolean',
  'a boolean',
  'a Date',
];

const clients = new WeakMap<object, Client>();

/** Lets the calls on a collection look at its data. They take a snapshot of their own, which adds nothing to what a transaction has read. */
export function checkKindsWith(shape: object, deps: Snapshots): void {
  const client = clients.get(deps) ?? { deps, forms: new Map() };
  clients.set(deps, client).set(shape, client);
}

/** The check that is due for a range of keys, whose bounds are valid. */
export function checkOfKeys(shape: Shape, range: Range, limits?: ReadOptions): KindCheck | undefined {
  if (shape.keyKind !== 'tuple')
    return 'where' in range ? checkOf(shape, whereDoubts(shape, range), limits) : undefined;
  return checkOf(shape, [...boundDoubts(tupleKeysOf(shape), range), ...whereDoubts(shape, range)], limits);
}

/** The check that is due for a range of an index, whose bounds are valid. `equalsName` is what the caller has called the first fields. */
export function checkOfRows(
  shape: Shape,
  rows: IndexRows,
  range: Range,
  equalsName: string,
  limits?: ReadOptions,
): KindCheck | undefined {
  return checkOf(
    shape,
    [...boundDoubts(keysOfRows(rows, shape.hasJsonValues), range, equalsName), ...whereDoubts(shape, range)],
    limits,
  );
}

/** The check by which a `clear` of keys refuses a bound, or a limit in `where`, of the wrong kind. It looks each time. */
export function misfitCheckOfKeys(
  shape: Shape,
  range: Range,
  stored: Span,
): ((reader: PairReader) => Promise<void>) | undefined {
  const ofBounds = shape.keyKind === 'tuple' ? boundDoubts(tupleKeysOf(shape), range) : [];
  const questions = limitQuestions([...ofBounds, ...whereDoubts(shape, range)]);
  return questions.length === 0 ? undefined : (reader) => refuseMisfit(reader, questions, stored);
}

/** Makes that check for a range of an index, whose rows are `stored`. */
export function refuseMisfitOfRows(
  reader: PairReader,
  shape: Shape,
  rows: IndexRows,
  range: Range,
  stored: Span,
): Promise<void> {
  const doubts = [...boundDoubts(keysOfRows(rows), range), ...whereDoubts(shape, range)];
  return refuseMisfit(reader, limitQuestions(doubts), stored);
}

/** First parts of the wrong kind select nothing, and so cannot make a `clear` delete too much. */
function limitQuestions(doubts: readonly Doubt[]): Question[] {
  return doubts.filter(({ isEquality }) => !isEquality).map((doubt) => doubt.prepare());
}

/** Among parts of mixed kinds, all of the limit's kind may be gone. So a range that has nothing to delete is not refused. */
async function refuseMisfit(reader: PairReader, questions: readonly Question[], { end, start }: Span): Promise<void> {
  if (compareKeys(start, end) >= 0) return;
  for (const ask of questions) {
    const verdict = await askAside(ask, reader);
    if (typeof verdict !== 'string') continue;
    if ((await reader.readPage({ start, end, isReverse: false }, 1)).length > 0) throw invalid(`clear: ${verdict}`);
  }
}

/** Makes a check follow the first step of a scan. */
export function checkedItems<Item>(items: AsyncGenerator<Item>, check: KindCheck | undefined): AsyncGenerator<Item> {
  if (check === undefined) return items;
  return admittedItems(items, async (first) => {
    const step = await first();
    await check((step as IteratorResult<Item>).done !== true);
    return step;
  });
}

function checkOf(shape: Shape, doubts: readonly Doubt[], limits: ReadOptions = {}): KindCheck | undefined {
  const client = clients.get(shape);
  // A nearby read must not wait for a leader.
  if (client === undefined || limits.maxStaleMs !== undefined) return undefined;
  const { deps, forms } = client;
  const due = doubts.filter(({ form }) => isDue(forms, form)).map((doubt) => ({ ...doubt, ask: doubt.prepare() }));
  if (due.length === 0) return undefined;
  const options = { signal: limits.signal, timeoutMs: Math.min(limits.timeoutMs ?? maxLookMs, maxLookMs) };
  return async (hasFound) => {
    let reader: PairReader | undefined;
    try {
      for (const { ask, form, isEquality } of due.splice(0)) {
        let verdict: Verdict = true;
        if (!(isEquality && hasFound)) {
          reader ??= await deps.snapshotReader(options);
          verdict = await askAside(ask, reader);
        }
        if (verdict !== undefined) forms.set(form, settled);
        if (typeof verdict === 'string') warnOfBound(verdict);
      }
    } catch (error) {
      // The call has its answer, also if the data beside its range cannot be read.
      if (!(error instanceof TransactionError)) throw error;
    }
  };
}

/** The rows of a look do not count among those that the caller's call has examined. */
function askAside(ask: Question, reader: PairReader): Promise<Verdict> {
  return withinCall(undefined, () => ask(reader));
}

/** While the data do not tell, the first, second, fourth, eighth call and so on look again. */
function isDue(forms: Map<string, number>, form: string): boolean {
  const before = forms.get(form) ?? (forms.size < maxForms ? 0 : settled);
  if (before === settled) return false;
  forms.set(form, before + 1);
  return (before & (before + 1)) === 0;
}

function tupleKeysOf(shape: Shape): PartedKeys {
  return {
    id: shape.name,
    maxParts: Number.POSITIVE_INFINITY,
    keyOf: (parts) => shape.storedKey(parts),
    place: () => `collection ${shown(shape.name)}`,
    partName: (at) => `part ${at} of the keys`,
  };
}

function keysOfRows(rows: IndexRows, isJson = false): PartedKeys {
  const { id, name, on } = rows.index;
  return {
    id: `${id} ${rows.collection}`,
    maxParts: on.length,
    isJson,
    keyOf: (parts) => rows.keyOf(parts as readonly RowField[]),
    place: () => `index ${shown(name)} of collection ${shown(rows.collection)}`,
    partName: (at) => `the field ${shown(on[at])}`,
  };
}

function boundDoubts(keys: PartedKeys, range: Range, equalsName?: string): Doubt[] {
  const hasEqual = range.equals !== undefined;
  const first = hasEqual ? range.equals : range.prefix;
  const equal = first === undefined ? [] : partsIn(first);
  // A string by itself is only the beginning of a field.
  const whole = typeof range.prefix === 'string' ? [] : equal;
  const doubts: Doubt[] = [];
  const add = (name: string, parts: readonly unknown[], isEquality = false): void => {
    if (parts.length === 0 || (keys.isJson && parts.some(isBeyondJson))) return;
    let form = `${keys.id}\0${name}`;
    for (const part of parts) form += part === null ? ' null' : kindOf(part);
    doubts.push({ form, isEquality, prepare: () => questionOf(keys, name, parts, isEquality ? [] : whole) });
  };
  add(equalsName ?? (hasEqual ? 'equals' : 'prefix'), equal, true);
  // All limits have one kind.
  const limit = comparisons.find((name) => range[name] !== undefined && range[name] !== null);
  if (limit !== undefined && !isInfinite(range[limit])) add(limit, [...whole, range[limit]]);
  for (const name of places) {
    if (range[name] === undefined) continue;
    const parts = partsIn(range[name]).slice(0, keys.maxParts);
    // Beside the beginning of a text, a bound of another kind has had its warning.
    if (whole !== equal && typeof parts[0] !== 'string') continue;
    add(name, isExtreme(parts.at(-1)) ? parts.slice(0, -1) : parts);
  }
  return doubts;
}

/** Programs end a bound with these to reach the lowest or highest value, of whatever kind. */
function isExtreme(part: unknown): boolean {
  return part === '' || typeof part === 'boolean' || isInfinite(part);
}

function isInfinite(part: unknown): boolean {
  return typeof part === 'number' && !Number.isFinite(part);
}

/**
 * Among the keys with the same first parts, those whose next part has one kind lie together. So if any has the bound's kind, one of the
 * bound's two neighbours has. The look stays among the keys that begin with `equal`, whose own kinds are another question.
 */
function questionOf(keys: PartedKeys, name: string, parts: readonly unknown[], equal: readonly unknown[]) {
  const key = keys.keyOf(parts);
  const steps = parts.map((part, at) => ({
    before: keys.keyOf(parts.slice(0, at)),
    kind: part === null ? undefined : kindOf(part),
  }));
  const start = keys.keyOf(equal);
  return async (reader: PairReader): Promise<Verdict> => {
    // A bound outside these keys has had its warning.
    if (!beginsWith(key, start)) return undefined;
    const sides = await Promise.all([
      reader.readPage({ start: key, end: prefixEnd(start), isReverse: false }, 1),
      compareKeys(start, key) < 0 ? reader.readPage({ start, end: key, isReverse: true }, 1) : [],
    ]);
    let verdict: Verdict = true;
    for (const [at, { before, kind }] of steps.entries()) {
      if (at < equal.length) continue;
      const stored = sides.flat().flatMap((pair) => kindBehind(before, pair.key) ?? []);
      if (kind === undefined || stored.includes(kind)) continue;
      if (stored.length > 0) return misfitText(keys.place(), name, kind, keys.partName(at), stored[0] as string);
      verdict = undefined;
    }
    return verdict;
  };
}

/** The kind of the part that follows `before` in a key that begins so. */
function kindBehind(before: Uint8Array, key: Uint8Array): string | undefined {
  const type = key[before.length];
  if (type === undefined || !beginsWith(key, before)) return undefined;
  return kindsByType[Math.min(type, 254 - type)];
}

function beginsWith(key: Uint8Array, beginning: Uint8Array): boolean {
  return compareKeys(key.subarray(0, beginning.length), beginning) === 0;
}

/** No order leads to the fields of a condition, so the first entries of the collection stand for all. */
function whereDoubts(shape: Shape, range: object): Doubt[] {
  const condition = shape.hasOwnCodec ? undefined : conditionIn(shape, range);
  if (condition === undefined) return [];
  return limitsIn(condition).map((limit) => {
    const ask = async (reader: PairReader): Promise<Verdict> => {
      const pairs = await reader.readPage(shape.storedRange({}), sampledEntries);
      return verdictOf(
        shape.name,
        limit,
        pairs.map(({ value }) => decodedContent(value, contentStartOf(value))),
      );
    };
    return { form: `${shape.name}\0where ${limit.path} ${limit.kinds}`, prepare: () => ask };
  });
}

/** Whether a limit fits the field that it names in these values. */
export function verdictOf(collection: string, { kinds, name, path }: Limit, values: readonly unknown[]): Verdict {
  const names = path === '' ? [] : path.split('.');
  const stored = values
    .map((value) => valueAt(value, names))
    .filter(isIndexPart)
    .map(kindOf);
  if (stored.length === 0 || stored.some((kind) => kinds.includes(kind))) return stored.length > 0 || undefined;
  const what = path === '' ? 'the value' : `the field ${shown(path)}`;
  return misfitText(
    `collection ${shown(collection)}`,
    `${name} in where`,
    kinds[0] as string,
    what,
    stored[0] as string,
  );
}

/** The limits of a condition. `withValues` adds the values that fields have to equal. */
export function limitsIn(condition: Condition, withValues = false): Limit[] {
  switch (condition.op) {
    case 'all':
      return condition.of.flatMap((one) => limitsIn(one, withValues));
    case 'any': {
      // Alternatives may give one field a limit for each kind that it can have.
      const byPath = new Map<string, Limit>();
      for (const limit of condition.of.flatMap((one) => limitsIn(one, withValues))) {
        const first = byPath.get(limit.path) ?? limit;
        byPath.set(limit.path, { ...first, kinds: [...new Set([...first.kinds, ...limit.kinds])] });
      }
      return [...byPath.values()];
    }
    case 'not':
      return limitsIn(condition.of, withValues);
    case 'oneOf': {
      const kinds = withValues ? condition.fields.filter((field) => field !== null).map(kindOf) : [];
      return kinds.length === 0 ? [] : [{ name: 'a value', path: condition.path, kinds }];
    }
    case 'has':
    case 'record':
    case 'startsWith':
      return [];
    default:
      return [{ name: condition.op, path: condition.path, kinds: [kindOf(condition.field)] }];
  }
}

function misfitText(place: string, name: string, given: string, part: string, stored: string): string {
  return (
    `In a range of ${place}, ${name} has ${given} where ${part} is stored as ${stored}, and so excludes all such entries or none. ` +
    'Give each value in its place, and as it is stored.'
  );
}

/** The warnings that this process has given. The limit is for programs that make up the names of their collections. */
const warned = new Set<string>();
const maxWarnings = 1_000;

/** Warns once of a limit whose kind the stored data lack. A read goes on, and `clear` refuses such a limit. */
function warnOfBound(text: string): void {
  if (warned.has(text) || warned.size >= maxWarnings) return;
  warned.add(text);
  process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_RANGE_BOUND' });
}
