// The `clear` of an index. The rows of one snapshot name the candidates, so the call ends however much others write, and misses no entry that
// moves within the range. Each piece is a transaction that reads its candidates again, and deletes those that still lie in the range. A writer
// that changes one of them meanwhile makes the piece run again.
import { weightOfRange } from '@flotilla/client/routing';
import { compareKeys, keyText } from '@flotilla/region';
import { admit, type BytePair, type EntryAccess, TransactionError } from '@flotilla/txn-client';
import { type IndexRows, indexedEntry, type Row } from '@flotilla/txn-format';
import {
  callOptions,
  checkOptions,
  checkRange,
  copyOfRange,
  invalid,
  type CollectionCallOptions as Options,
  type ReadOptions,
  shown,
} from '../call-options.ts';
import { emptyBoundOf } from '../entries/clear-warning.ts';
import { boundOptions, type CollectionShape } from '../entries/collection-shape.ts';
import type { CollectionIndex, WholeIndexRange, WholeIndexValue } from './index-calls.ts';
import type { IndexDependencies } from './index-dependencies.ts';
import { isRange, type RowRange, rowRange, wholeFieldsOf, withoutEquals } from './index-range.ts';
import { IndexView, type LookupSource, pagesOf, readyIndex } from './index-view.ts';

/** Which entries a call deletes. `fields` are the whole first fields that all of them have. */
interface Target {
  readonly rows: IndexRows;
  readonly range: RowRange;
  readonly fields: readonly unknown[];
}

const clearOptions = { ...callOptions, ...boundOptions };
/** The entries of a piece are in memory together, and nothing is known of their size at first. */
const firstPieceEntries = 8;
/** A piece ends with the entry that reaches one of these. */
const maxPiece = { entries: 256, bytes: 4 * 1024 * 1024, rows: 4_096 };

/** An index outside transactions and snapshots. */
export class ClearableIndexView<Value, Key>
  extends IndexView<Value, Key, ReadOptions>
  implements CollectionIndex<Value, Key>
{
  readonly #shape: CollectionShape<unknown, Key>;
  readonly #name: string;
  readonly #deps: IndexDependencies;

  constructor(shape: CollectionShape<Value, Key>, name: string, deps: IndexDependencies, source: LookupSource) {
    super(shape, name, source);
    this.#shape = shape as CollectionShape<unknown, Key>;
    this.#name = name;
    this.#deps = deps;
  }

  override async clear(
    ...args: [range?: WholeIndexValue | (WholeIndexRange<Key> & Options), options?: Options]
  ): Promise<number> {
    const bounds = args.length === 0 ? {} : checkedBounds<Key>(args[0]);
    checkOptions('clear', args[1], callOptions);
    const { signal = bounds.signal, timeoutMs = bounds.timeoutMs } = args[1] ?? {};
    const limits = { signal, timeoutMs };
    const asked = withoutEquals(bounds);
    return admit(this.#deps, limits, weightOfRange(undefined), async () => {
      const reader = await this.#deps.snapshotReader(limits);
      const rows = await readyIndex(reader, this.#shape.name, this.#name);
      const prefixField = asked === bounds ? 'prefix' : 'equals';
      const range = await rowRange(reader, rows, this.#shape, asked, false, prefixField, refuseBound);
      const pages = pagesOf(reader, range, maxPiece.entries, maxPiece.entries);
      return deleteInPieces(this.#deps, { rows, range, fields: wholeFieldsOf(asked) }, pages, limits);
    });
  }
}

/** A bound that is missing by mistake must not delete everybody's entries. */
function checkedBounds<Key>(given: unknown): WholeIndexRange<Key> & Options {
  if (!isRange(given)) return { equals: given as WholeIndexValue };
  checkRange('clear', given, clearOptions);
  const bounds: WholeIndexRange<Key> & Options = copyOfRange(given, clearOptions);
  const names = Object.keys(bounds);
  // Other calls pass over an unknown name whose value is `undefined`.
  const unknown = names.find((name) => !Object.hasOwn(clearOptions, name));
  if (unknown !== undefined) throw invalid(`clear: unknown option ${shown(unknown)}`);
  const empty = names.length === 0 ? 'an empty range' : emptyBoundOf(bounds);
  if (empty === undefined) return bounds;
  throw invalid(`clear: got ${empty}, which may delete more than was meant; clear() takes the whole index`);
}

function refuseBound(text: string): never {
  throw invalid(`clear: ${text}`);
}

/** Resolves with the number of entries that were deleted. */
async function deleteInPieces(
  deps: IndexDependencies,
  target: Target,
  pages: AsyncIterable<readonly BytePair[]>,
  limits: Options,
): Promise<number> {
  let count = 0;
  let size = firstPieceEntries;
  for await (const page of pages) {
    target.range.inspect?.(page);
    // With `each`, several rows may name one entry.
    const left = [...new Map(page.map((row) => [keyText(target.rows.entryKeyOf(row.value)), row])).values()];
    while (left.length > 0) {
      const piece = left.slice(0, size);
      try {
        const { deleted, examined } = await deps.transact((tx) => deletePiece(tx.entries(), target, piece), limits);
        count += deleted;
        left.splice(0, examined);
        size = examined < piece.length ? examined : Math.min(2 * size, maxPiece.entries);
      } catch (error) {
        // The rows of the collection's other indexes count towards the size of a transaction too.
        const isTooLarge = error instanceof TransactionError && error.code === 'transactionTooLarge';
        if (!isTooLarge || piece.length === 1) throw error;
        size = piece.length >> 1;
      }
    }
  }
  return count;
}

/** Examines the entries of the first rows, at least one. */
async function deletePiece(entries: EntryAccess, target: Target, found: readonly BytePair[]) {
  const pairs = await (await entries.reader()).readPairs(found.map(({ value }) => target.rows.entryKeyOf(value)));
  const done = { examined: 0, deleted: 0, bytes: 0, rows: 0 };
  for (const [at, pair] of pairs.entries()) {
    if (done.bytes >= maxPiece.bytes || done.rows >= maxPiece.rows) break;
    done.examined += 1;
    if (pair === undefined) continue;
    const own = target.rows.rowsOf(indexedEntry(pair));
    done.bytes += pair.value.length;
    done.rows += own.length;
    if (!own.some((row) => liesIn(target, row, (found[at] as BytePair).key))) continue;
    entries.write(pair.key, undefined);
    done.deleted += 1;
  }
  return done;
}

/** Whether a row is the one that the snapshot had at `foundAt`, or lies in the range at whichever of its places it is stored. */
function liesIn({ fields, range, rows }: Target, row: Row, foundAt: Uint8Array): boolean {
  if (rows.variantOf(row.parts.slice(0, fields.length)) !== rows.variantOf(fields)) return false;
  const isWithin = (key: Uint8Array) => compareKeys(key, range.start) >= 0 && compareKeys(key, range.end) < 0;
  return rows.rowAt(foundAt, [row]) !== undefined || rows.placesOf(row).every(isWithin);
}
