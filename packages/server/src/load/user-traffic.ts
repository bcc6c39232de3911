// How much a store's users read and write. The accounts of the ledger count requests, of which one write may need several: a lock, a
// prewrite and a commit, each with a raft entry of its own. Here a write counts once, in the request that brings its value.
import { kvrpcpb, type raft_cmdpb } from '@flotilla/protocol';
import { entriesPrefix, isReservedKey } from '@flotilla/region';
import type { ClientInfo } from '@flotilla/runtime';
import type { CallKind, Touches } from './call-kinds.ts';
import { beginsWith, isSnapshotHold } from './key-space.ts';

/** The calls that are a step of a commit protocol, or that wait for changes. */
const uncounted: ReadonlySet<string> = new Set(['lock', 'check of a lock', 'check of reads', 'watch']);
/** A node does its own work under this name, and passes on calls that it has counted already. */
const nodeName = 'flotilla-node';

/** The fields by which the answers to writes say that nothing was written. */
type WriteAnswer = Partial<
  Pick<kvrpcpb.PrewriteResponse, 'errors' | 'needsLocks' | 'regionError'> &
    Pick<kvrpcpb.WriteEntryResponse, 'isConditionFailed' | 'needsTransaction'> &
    Pick<raft_cmdpb.RaftCmdResponse, 'header'>
> & { readonly error?: unknown };

/** Counts since the store's start. Counting a call makes no object. */
export class UserTraffic implements Touches {
  /** Keys that were put, patched or deleted. The rows of indexes are left out. */
  writes = 0;
  /** Gets, and pages of scans and queries. */
  reads = 0;
  #isWrite = false;
  #isRaw = false;
  #calls = 1;
  #isCounted = false;

  /** Counts a request that was served, and stands for so many `calls`. */
  note(client: ClientInfo, kind: CallKind, isWrite: boolean, request: unknown, answer: unknown, calls: number): void {
    if (kind.area === 'upkeep' || client.name === nodeName) return;
    if (kind.isGet) {
      this.reads += calls;
      return;
    }
    if (uncounted.has(kind.name) || (isWrite && !hasWritten(answer as WriteAnswer))) return;
    if (kind.name === 'commit') {
      for (const { key, op } of (request as kvrpcpb.PrewriteRequest).mutations) {
        if (op !== kvrpcpb.Op.Lock && (!isReservedKey(key) || beginsWith(key, entriesPrefix))) this.writes += 1;
      }
      return;
    }
    this.#isWrite = isWrite;
    this.#isRaw = kind.area === 'raw';
    this.#calls = calls;
    this.nextCall();
    kind.tell(this, request as never, undefined as never);
  }

  key(key: Uint8Array): void {
    if (!this.#isWrite) this.place(key);
    else if (key.length > 0 && !this.#isHold(key)) this.writes += this.#calls;
  }

  place(key: Uint8Array): void {
    if (this.#isWrite || this.#isCounted || this.#isHold(key)) return;
    this.#isCounted = true;
    this.reads += this.#calls;
  }

  query(key: Uint8Array): void {
    this.place(key);
  }

  nextCall(): void {
    this.#isCounted = false;
  }

  #isHold(key: Uint8Array): boolean {
    return this.#isRaw && isSnapshotHold(key);
  }
}

function hasWritten(answer: WriteAnswer): boolean {
  const { error, errors, header, isConditionFailed, needsLocks, needsTransaction, regionError } = answer;
  return !(
    regionError ||
    header?.error ||
    error ||
    errors?.length ||
    isConditionFailed ||
    needsLocks ||
    needsTransaction
  );
}
