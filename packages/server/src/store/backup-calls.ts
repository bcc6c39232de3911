import { flotillapb, type raft_serverpb } from '@flotilla/protocol';
import type { BackupPairs, RaftStoreHandle, StoreBackupSnapshot } from '@flotilla/raftstore';
import { RequestError } from '@flotilla/rpc';
import { assert, type Random, type Runtime, type TimerHandle } from '@flotilla/runtime';
import { toBackupLayout } from '@flotilla/transaction/store';

/** The longest that one backup may have writes wait. */
const maxHoldMs = 10_000;
/** A snapshot that gets no request for this long is dropped: its reader has gone. */
const idleTimeoutMs = 60_000;
/** The most open snapshots. Each keeps overwritten values in memory until they are read. */
const maxSnapshots = 4;
/** Bytes of keys and values with which a page is full. */
const pageBytes = 1024 * 1024;

const { Backups } = flotillapb;

/** The calls that backups are made with. */
export interface BackupCalls {
  /** Answers a request of the method at `path`; `undefined` for a method of another service. */
  call(path: string, request: unknown): Promise<unknown> | undefined;
  /** Forgets all snapshots. */
  close(): void;
}

/** The calls over `store`. They reject with a `RequestError`. */
export function createBackupCalls(store: RaftStoreHandle, runtime: Runtime): BackupCalls {
  const snapshots = new OpenSnapshots(store, runtime);
  const handlers: { readonly [path: string]: (request: never) => Promise<unknown> } = {
    [Backups.holdWrites.path]: async ({ holdMs }: flotillapb.HoldWritesRequest) => snapshots.begin(holdMs),
    [Backups.takeCut.path]: async ({ cutId, regionIds }: flotillapb.TakeCutRequest) => {
      return { regionError: await snapshots.find(cutId).snapshot.take(regionIds) };
    },
    [Backups.releaseWrites.path]: async ({ cutId }: flotillapb.ReleaseWritesRequest) => {
      return { wereHeld: snapshots.find(cutId).snapshot.releaseWrites() };
    },
    [Backups.readCut.path]: async ({ cutId, page: number = 0 }: flotillapb.ReadCutRequest) => {
      if (number > 0) return snapshots.find(cutId).pageAt(number);
      const page = await snapshots.find(cutId).nextPage();
      if (page.isLast) await snapshots.end(cutId);
      return page;
    },
    [Backups.endCut.path]: async ({ cutId }: flotillapb.EndCutRequest) => {
      await snapshots.end(cutId);
      return {};
    },
  };
  return {
    call: (path, request) => handlers[path]?.(request as never),
    close: () => snapshots.close(),
  };
}

/** The snapshots of a store that are being taken or read. */
class OpenSnapshots {
  readonly #store: RaftStoreHandle;
  readonly #runtime: Runtime;
  readonly #random: Random;
  readonly #open = new Map<number, ServedSnapshot>();

  constructor(store: RaftStoreHandle, runtime: Runtime) {
    this.#store = store;
    this.#runtime = runtime;
    this.#random = runtime.random.fork('cut');
  }

  begin(holdMs: number): flotillapb.HoldWritesResponse {
    if (holdMs < 1 || holdMs > maxHoldMs) {
      throw new RequestError('invalidArgument', `hold_ms: ${holdMs} ms, from 1 to ${maxHoldMs} are allowed`);
    }
    if (this.#open.size >= maxSnapshots) {
      throw new RequestError('resourceExhausted', `${maxSnapshots} backups are being made already`);
    }
    const cutId = this.#random.integer(1, 2 ** 48);
    assert(!this.#open.has(cutId), 'two snapshots have one id', { cutId });
    const snapshot = this.#store.beginBackupSnapshot?.(holdMs);
    if (snapshot === undefined) throw new RequestError('unimplemented', 'this store does not support backups');
    this.#open.set(cutId, new ServedSnapshot(snapshot, this.#runtime, () => void this.end(cutId)));
    return { cutId, regions: [...snapshot.regions], repeatsPages: true };
  }

  /** @throws {RequestError} with code `invalidArgument` when there is no such snapshot, or no longer. */
  find(cutId: number): ServedSnapshot {
    const found = this.#open.get(cutId);
    if (found === undefined) throw new RequestError('invalidArgument', 'cut_id: the store does not have this cut');
    found.touch();
    return found;
  }

  async end(cutId: number): Promise<void> {
    const snapshot = this.#open.get(cutId);
    this.#open.delete(cutId);
    await snapshot?.close();
  }

  close(): void {
    for (const cutId of [...this.#open.keys()]) void this.end(cutId);
  }
}

/** A snapshot with its reader's place. */
class ServedSnapshot {
  readonly snapshot: StoreBackupSnapshot;
  readonly #runtime: Runtime;
  readonly #onIdle: () => void;
  readonly #pages: AsyncIterator<BackupPairs>;
  #ahead: BackupPairs | undefined;
  /** Kept for a reader that has not got the answer. */
  #latest: { readonly number: number; readonly page: Promise<flotillapb.CutPage> } | undefined;
  #timer: TimerHandle | undefined;

  constructor(snapshot: StoreBackupSnapshot, runtime: Runtime, onIdle: () => void) {
    this.snapshot = snapshot;
    this.#runtime = runtime;
    this.#onIdle = onIdle;
    this.#pages = snapshot.read()[Symbol.asyncIterator]();
    this.touch();
  }

  touch(): void {
    this.#timer?.cancel();
    this.#timer = this.#runtime.timers.after(idleTimeoutMs, this.#onIdle);
  }

  /** The next page, or the latest one again. @throws {RequestError} with code `invalidArgument` for any other number. */
  pageAt(number: number): Promise<flotillapb.CutPage> {
    const latest = this.#latest;
    if (number === latest?.number) return latest.page;
    const next = (latest?.number ?? 0) + 1;
    if (number !== next) throw new RequestError('invalidArgument', `page: ${number}, but the next page is ${next}`);
    this.#latest = { number, page: this.nextPage() };
    return this.#latest.page;
  }

  /** As many pairs of one column family as make a page. */
  async nextPage(): Promise<flotillapb.CutPage> {
    const found: raft_serverpb.KeyValue[] = [];
    let cf = '';
    for (let bytes = 0; bytes < pageBytes;) {
      const next = this.#ahead ?? (await this.#read());
      this.#ahead = undefined;
      if (next === undefined) return { cf, pairs: found, isLast: true };
      if (found.length > 0 && cf !== next.family) {
        this.#ahead = next;
        break;
      }
      cf = next.family;
      for (const pair of next.pairs) {
        found.push(pair);
        bytes += pair.key.length + pair.value.length;
      }
    }
    return { cf, pairs: found, isLast: false };
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    await this.snapshot.close();
  }

  async #read(): Promise<BackupPairs | undefined> {
    const next = await this.#pages.next();
    return next.done === true ? undefined : toBackupLayout(next.value);
  }
}
