import { DamageError } from '@flotilla/engine';
import { keyOfText, keyText, transactionalKeyLength } from '@flotilla/region';
import { holdsKey, pooledUserKeyOf } from '@flotilla/txn-format';
import { endOfNames, type NameRange } from '../commits/earliest-changes.ts';
import { isHead } from '../records/head-record.ts';
import { rangeWithin } from '../records/key-walk.ts';
import { type CursorRange, RecordCursor } from '../records/record-cursor.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import type { ViewScan } from './view-scan.ts';

/** A range that no page has, from the place where a scan stands, and about how many rows the scan still needs. */
export interface MissingRows extends NameRange {
  readonly wanted: number;
}

/** A load that meets the former layout is in vain, and so the next ones of its region would probably be. */
const loadsAfterFormerLayout = 64;

/** Reads the beginning of a missing range into the row cache. Resolves with false if the scan should read the database by itself. */
export async function loadPage({ limits, request, steps, view }: ViewScan, missing: MissingRows): Promise<boolean> {
  const { rows } = steps.knowledge.memory(view);
  const { from, to, wanted } = missing;
  const { reverse: isReverse } = request;
  const range = { startKey: keyOfText(from), endKey: keyOfText(to === endOfNames ? '' : to) };
  using load = rows.beginLoad((name) => holdsKey(view, keyOfText(name)));
  const snapshot = load && view.snapshot?.(range);
  if (load === undefined || snapshot === undefined) return false;
  try {
    const pagePairs = Math.min(Math.max(wanted, limits.leastRowsPerLoad), limits.rowsPerPage);
    const within = rangeWithin(snapshot, range.startKey, range.endKey);
    const found = await readHeads(snapshot, { ...within, isReverse, pagePairs, pageBytes: limits.pageBytes });
    if (found === undefined) {
      rows.pausedLoads = loadsAfterFormerLayout;
      return false;
    }
    const { heads, isWhole, names } = found;
    const last = isWhole ? undefined : names.at(-1);
    if (isReverse) load.end({ from: last ?? from, to }, names.reverse(), heads.reverse());
    else load.end({ from, to: last === undefined ? to : `${last}\0` }, names, heads);
    steps.hits.rowPages += 1;
    return true;
  } catch (error) {
    // The damage may lie beyond the scan.
    if (error instanceof DamageError) return false;
    throw error;
  } finally {
    await snapshot.close();
  }
}

/** One page of heads; `undefined` if another record lies among them. */
async function readHeads(snapshot: RecordSnapshot, range: CursorRange) {
  const cursor = new RecordCursor(snapshot, 'write', range);
  const names: string[] = [];
  const heads: string[] = [];
  await cursor.load();
  for (let record = cursor.current; record !== undefined; cursor.advance(), record = cursor.current) {
    const key = transactionalKeyLength(record.key) === record.key.length ? pooledUserKeyOf(record.key) : undefined;
    if (key === undefined || !isHead(record.value)) return undefined;
    names.push(keyText(key));
    heads.push(keyText(record.value));
  }
  return { names, heads, isWhole: !cursor.needsLoad };
}
