// The cells of each file suggest types of their own, so `12345` is text below `01234` and a number in the next file. A collection has no
// schema that could decide. Its documents tell which types the earlier files have had.
import { hasCode } from '@flotilla/runtime';
import { decodedContent } from '@flotilla/transaction';
import type { KeyReads } from '../cluster-connection.ts';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { ColumnType } from '../load/column-type.ts';
import { namesOfColumn } from '../load/nested-columns.ts';

/** The search for a field that few documents have ends after so many, at each end of the collection. */
const searchLimit = { entries: 10_000, bytes: 32 * 1024 * 1024 };
const noBound = new Uint8Array(0);

/** @throws {CommandError} if the collection has a field only with other types than the one that was guessed for its column. */
export async function checkGuessedTypes(
  keys: KeyReads,
  guessed: ReadonlyMap<string, ColumnType>,
  signal: AbortSignal,
): Promise<void> {
  const unconfirmed = new Map(guessed);
  const others = new Map<string, string>();
  for await (const document of storedDocuments(keys, signal)) {
    for (const [name, type] of unconfirmed) {
      const stored = typeOf(namesOfColumn(name).reduce(ownField, document));
      if (stored === type) unconfirmed.delete(name);
      else if (stored !== undefined) others.set(name, stored);
    }
    if (unconfirmed.size === 0) return;
  }
  const clashes = [...others].filter(([name]) => unconfirmed.has(name));
  if (clashes.length === 0) return;
  const list = (typeFor: (name: string, stored: string) => string | undefined): string =>
    clashes.map(([name, stored]) => `${name}:${typeFor(name, stored)}`).join(',');
  const [inFile, inCollection] = [list((name) => guessed.get(name)), list((_, stored) => stored)];
  throw new CommandError(`the file reads as ${inFile}, but the collection has ${inCollection}`, exitCode.badData, {
    hint: `--types ${inCollection} takes the types of the collection, and --types ${inFile} those of the file`,
  });
}

/** None for a user who may only write. */
async function* storedDocuments(keys: KeyReads, signal: AbortSignal): AsyncGenerator<Record<string, unknown>> {
  try {
    for (const reverse of [false, true]) {
      let [entries, bytes] = [0, 0];
      for await (const page of keys.scanPages({ start: noBound, end: noBound, reverse }, searchLimit.entries, signal)) {
        for (const { value } of page) {
          const document = decodedContent(value);
          if (typeof document === 'object' && document !== null) yield document as Record<string, unknown>;
          entries += 1;
          bytes += value.length;
        }
        if (bytes > searchLimit.bytes) break;
      }
      if (entries < searchLimit.entries && bytes <= searchLimit.bytes) return;
    }
  } catch (error) {
    if (!hasCode(error, 'denied') && !hasCode((error as Error).cause, 'denied')) throw error;
  }
}

function ownField(value: unknown, name: string): unknown {
  return Object.hasOwn(Object(value), name) ? (value as Record<string, unknown>)[name] : undefined;
}

function typeOf(field: unknown): ColumnType | undefined {
  if (field === null || field === undefined) return undefined;
  if (typeof field === 'number' || typeof field === 'bigint') return 'number';
  return typeof field === 'string' ? 'text' : typeof field === 'boolean' ? 'boolean' : 'json';
}
