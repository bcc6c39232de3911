import { kvrpcpb } from '@flotilla/protocol';
import { isData, type Version } from '../records/write-record.ts';

const { EntryChangeKind: Kind } = kvrpcpb;

/** One answer to a request for changes, which are added by key and then by commit. */
export class ChangePage {
  readonly #changes: kvrpcpb.EntryChange[] = [];
  readonly #upTo: bigint;
  #room: number;

  constructor(upTo: bigint, maxBytes: number) {
    this.#room = maxBytes;
    this.#upTo = upTo;
  }

  /** Adds a write record, unless it changes nothing. Returns whether the page is full. */
  add(key: Uint8Array, { at, write }: Version, value: Uint8Array | undefined): boolean {
    if (!isData(write.kind)) return false;
    const kind = write.kind === 'put' ? Kind.PUT : write.isExpiry === true ? Kind.EXPIRE : Kind.DELETE;
    this.#changes.push({ kind, key, value: value ?? noBytes, commitTs: at, startTs: write.start });
    this.#room -= key.length + (value?.length ?? 0);
    return this.#room <= 0;
  }

  /** The answer; with a key and a commit, one that is to go on behind them. */
  answer(resumeKey: Uint8Array = noBytes, resumeAfter = 0n): kvrpcpb.ReadChangesResponse {
    return kvrpcpb.ReadChangesResponse.create({ changes: this.#changes, upTo: this.#upTo, resumeKey, resumeAfter });
  }
}

const noBytes = new Uint8Array(0);
