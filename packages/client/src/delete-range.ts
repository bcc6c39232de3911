import { runBounded } from '@flotilla/runtime';
import { BatchIncompleteError, InvalidArgumentError } from './client-error.ts';
import { optionCheck } from './option-check.ts';
import type { RawCallOptions } from './raw-options.ts';
import type { ScanOptions } from './raw-scan.ts';
import type { Pair, ScanRange } from './scan-range.ts';

/** The keys that `deleteRange` removes. */
export interface DeletedRange {
  /** The first key, included; left out for the very first. */
  readonly start?: Uint8Array | undefined;
  /** Where the range ends, excluded; left out for the end of all keys. */
  readonly end?: Uint8Array | undefined;
  /** Has to be true for a range without any bound, or with one that is empty or `undefined`, so that an empty variable cannot delete every key. */
  readonly all?: boolean | undefined;
}

/** How a range is deleted; `timeoutMs` is for each request. */
export interface DeleteRangeOptions extends RawCallOptions {
  /** Hears how many keys have been deleted so far, after each batch. */
  readonly onProgress?: ((deleted: number) => void) | undefined;
}

const checkRange = optionCheck<DeletedRange>('deleteRange', { start: true, end: true, all: true });
const checkOptions = optionCheck<DeleteRangeOptions>('deleteRange', {
  signal: true,
  timeoutMs: true,
  columnFamily: true,
  onProgress: true,
});

const batchesAtOnce = 4;
/** How often a batch is sent whose outcome is unknown, as after a change of leaders. */
const maxAttempts = 3;

/** The calls of a client by which a range is deleted. */
export interface RangeDeleter {
  scanPages(range: ScanRange, options: ScanOptions): AsyncIterable<readonly Pair[]>;
  deleteMany(keys: readonly Uint8Array[], options: RawCallOptions): Promise<number>;
}

/**
 * Scans the keys of a range without their values, and deletes them page by page. Rejected: a command that deletes a range in the log,
 * which nodes of earlier versions could not apply, and which would hold up the apply worker for as long as the range is large.
 */
export async function deleteRange(
  client: RangeDeleter,
  range: DeletedRange,
  given: DeleteRangeOptions = {},
): Promise<number> {
  checkRange(range);
  const options = checkOptions(given);
  const { all, end, start } = range ?? {};
  if (all !== true && (start?.length ?? 0) === 0 && (end?.length ?? 0) === 0) {
    throw new InvalidArgumentError('deleteRange: the range has no bounds; pass `all: true` to delete every key');
  }
  const missing = (['start', 'end'] as const).find((name) => name in range && !range[name]?.length);
  if (all !== true && missing !== undefined) {
    throw new InvalidArgumentError(
      `deleteRange: ${missing} is undefined or empty, which may delete more than was meant; leave it out, or pass \`all: true\``,
    );
  }
  const { columnFamily, onProgress, signal, timeoutMs } = options;
  const pages = client.scanPages({ start, end }, { columnFamily, signal, timeoutMs, keysOnly: true, forDelete: true });
  let deleted = 0;
  let failure: unknown;
  await runBounded(pages, batchesAtOnce, async (page) => {
    let keys = page.map(({ key }) => key);
    for (let attempt = 1; keys.length > 0 && failure === undefined; attempt += 1) {
      const incomplete = await client.deleteMany(keys, { columnFamily, timeoutMs }).then(() => undefined, asIncomplete);
      deleted += incomplete?.succeeded ?? keys.length;
      onProgress?.(deleted);
      if (incomplete === undefined) break;
      const { begun, failures } = incomplete;
      failure ??= failures.find(({ error }) => error.code !== 'outcomeUnknown' || attempt === maxAttempts)?.error;
      keys = [...failures.map(({ index }) => keys[index] as Uint8Array), ...keys.slice(begun)];
    }
    return failure === undefined;
  });
  if (failure !== undefined) throw failure;
  return deleted;
}

function asIncomplete(error: unknown): BatchIncompleteError {
  if (error instanceof BatchIncompleteError) return error;
  throw error;
}
