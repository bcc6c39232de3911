// The keys of `--generate-keys` are UUIDs of version 7, as those of a collection's `add` are:
//
//   48 bits Unix time in milliseconds and 26 random bits, which name the load; then 48 bits, the offset at which the record ends
//
// So they sort as the file does, and the keys of one load are one range, in which a resumed load finds what lies behind its checkpoint.
import { prefixEnd } from '@flotilla/region';
import { nextUuid, type Runtime, uuidText } from '@flotilla/runtime';
import type { KeyAccess } from '../cluster-connection.ts';
import { CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { InputRecord } from './input-record.ts';

/** The beginning of all keys of a new load. */
export function newKeyPrefix(runtime: Runtime): string {
  const uuid = uuidText(nextUuid(runtime));
  // Random digits take the place of the counter, which is 0 in every new process.
  return `${uuid.slice(0, 15)}${uuid.slice(-3)}${uuid.slice(18, 24)}`;
}

/** Gives each record its key. */
export async function* withGeneratedKeys(
  records: AsyncIterable<InputRecord>,
  prefix: string,
): AsyncGenerator<InputRecord> {
  for await (const record of records) {
    const { content, endOffset } = record;
    yield content.type === 'record' ? { ...record, content: { ...content, key: keyAt(prefix, endOffset) } } : record;
  }
}

/** Deletes what a stopped load has written behind its checkpoint. Those records are read again, maybe at other offsets. */
export async function deleteKeysBehind(
  keys: KeyAccess,
  prefix: string,
  offset: number,
  signal: AbortSignal,
): Promise<void> {
  await keys.deleteRange({ start: keyAt(prefix, offset + 1), end: prefixEnd(Buffer.from(prefix)) }, () => {}, signal);
}

/** @throws {CommandError} if a stopped load has left records, which a load from the first line would add again. */
export async function refuseSecondCopies(keys: KeyAccess, prefix: string, signal: AbortSignal): Promise<void> {
  const start = Buffer.from(prefix);
  for await (const page of keys.scanPages({ start, end: prefixEnd(start) }, 1, signal)) {
    if (page.length === 0) continue;
    throw new CommandError('the records of the earlier load would be added again under new keys', exitCode.badData, {
      hint: `delete --prefix ${prefix} with the same --in removes them, and load --restart keeps them`,
    });
  }
}

function keyAt(prefix: string, offset: number): Uint8Array {
  return Buffer.from(prefix + offset.toString(16).padStart(12, '0'));
}
