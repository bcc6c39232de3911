import { kvrpcpb } from '@flotilla/protocol';
import type { KeyRecords } from '../records/key-records.ts';
import { isData, type Write } from '../records/write-record.ts';

const { EntryChangeKind: Kind } = kvrpcpb;

/** The change that a key's write record stands for; `undefined` if there is no record, or if it changes nothing. */
export function changeOf(
  records: KeyRecords,
  commitTs: bigint,
  write: Write | undefined,
  withPrevious: boolean,
): kvrpcpb.EntryChange | undefined {
  if (write === undefined || !isData(write.kind)) return undefined;
  const kind = write.kind === 'put' ? Kind.PUT : write.isExpiry === true ? Kind.EXPIRE : Kind.DELETE;
  const value = write.kind === 'put' ? records.valueOf(write) : noBytes;
  const change = {
    kind,
    key: records.key,
    value,
    commitTs,
    startTs: write.start,
    previous: undefined,
    wasAbsent: undefined,
  };
  if (!withPrevious) return change;
  const replaced = records.dataBefore(write);
  return replaced?.kind === 'put' ? { ...change, previous: records.valueOf(replaced) } : { ...change, wasAbsent: true };
}

/** The size of a change's key and values. */
export function bytesOf({ key, previous, value }: kvrpcpb.EntryChange): number {
  return key.length + value.length + (previous?.length ?? 0);
}

/** One answer to a request for changes, which are added by key and then by commit. */
export class ChangePage {
  readonly #changes: kvrpcpb.EntryChange[] = [];
  readonly #upTo: bigint;
  #room: number;

  constructor(upTo: bigint, maxBytes: number) {
    this.#room = maxBytes;
    this.#upTo = upTo;
  }

  /** Returns whether the page is full. */
  add(change: kvrpcpb.EntryChange): boolean {
    this.#changes.push(change);
    this.#room -= bytesOf(change);
    return this.#room <= 0;
  }

  /** The answer; with a key and a commit, one that is to go on behind them. */
  answer(resumeKey: Uint8Array = noBytes, resumeAfter = 0n): kvrpcpb.ReadChangesResponse {
    return kvrpcpb.ReadChangesResponse.create({ changes: this.#changes, upTo: this.#upTo, resumeKey, resumeAfter });
  }
}

const noBytes = new Uint8Array(0);
