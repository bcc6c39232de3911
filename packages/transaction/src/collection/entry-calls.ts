// The two calls on a single key. Each is one request to the key's leader, unless a transaction's lock is in the way.
import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import type { ClientParts } from '../client/client-parts.ts';
import { yieldTo } from '../client/lock-wait.ts';
import type { BytePair } from '../client/snapshot-reader.ts';
import { TransactionError } from '../client/transaction-error.ts';
import { maxTimestamp } from '../timestamp.ts';
import { invalid } from './call-options.ts';
import { type CallTime, freshReader, freshTimestamp } from './call-time.ts';

/** A write as its caller describes it. */
export type EntryWrite = Partial<kvrpcpb.WriteEntryRequest> & { readonly key: Uint8Array };

/** Reads the latest state of a key, which needs no timestamp. */
export async function readEntry(parts: ClientParts, key: Uint8Array, time: CallTime): Promise<BytePair | undefined> {
  const build = (context: kvrpcpb.Context) => kvrpcpb.GetRequest.create({ context, key, version: maxTimestamp });
  const answer = await parts.requests.single('get', key, tinykvpb.TinyKv.kvGet, build, time.options);
  const { commitTs, error, notFound, startTs, value } = answer;
  if (error !== undefined) return (await freshReader(parts, time)).getPair(key, time);
  return notFound ? undefined : { key, value, commitTs, startTs };
}

/**
 * Has the key's leader decide a write, exactly once: a request whose answer was lost is repeated under the same start timestamp.
 *
 * @throws {TransactionError} with code `outcomeUnknown` if the time ends before such a repetition is answered.
 */
export async function writeEntry(
  parts: ClientParts,
  write: EntryWrite,
  time: CallTime,
): Promise<kvrpcpb.WriteEntryResponse & { readonly startTs: bigint }> {
  let startTs = 0n;
  let isRepeated = false;
  const onDoubt = (): void => {
    isRepeated = true;
  };
  const build = (context: kvrpcpb.Context) =>
    kvrpcpb.WriteEntryRequest.create({ ...write, context, startTs, isRepeated });
  try {
    while (true) {
      if (!isRepeated) startTs = await freshTimestamp(parts, time);
      const { kvWriteEntry } = flotillapb.Transactions;
      const answer = await parts.requests.single('write', write.key, kvWriteEntry, build, time.options, onDoubt);
      const { error } = answer;
      if (error === undefined) return { ...answer, startTs };
      if (error.locked !== undefined) {
        await yieldTo([error.locked], { start: startTs, primary: undefined }, parts, time);
        continue;
      }
      if (error.abort.startsWith('the snapshot is too old')) throw new TransactionError('snapshotExpired', error.abort);
      isRepeated = false;
      if (error.abort !== '') throw invalid(`increment: ${error.abort}`);
    }
  } catch (cause) {
    if (!isRepeated) throw cause;
    const text = 'the write was sent and no answer came; it may or may not have been applied';
    throw new TransactionError('outcomeUnknown', text, { cause });
  }
}
