import { assert, type Runtime, untilAborted } from '@flotilla/runtime';
import { isBackendError } from '../backend/backend-error.ts';
import type { CallOptions, CoordinationBackend } from '../backend/coordination-backend.ts';
import type { KeyValue } from '../backend/key-value.ts';
import type {
  Operation,
  OperationResult,
  RangeRequest,
  TransactionRequest,
  TransactionResult,
} from '../backend/transaction.ts';
import { callPersistently } from '../persistent-call.ts';
import { type Session, SessionLostError } from '../session/session.ts';
import { awaitChange } from './await-change.ts';
import { isPlace, type PlaceKind, placeKey, rivalsOf } from './line-layout.ts';

/** A place to take. */
export interface PlaceRequest {
  readonly name: string;
  readonly kind: PlaceKind;
  readonly value: Uint8Array;
}

/** The places ahead of another one, as of a revision. */
interface View {
  readonly revision: bigint;
  readonly ahead: KeyValue | undefined;
}

/**
 * A place in the line for a name: first come, first served, in the order of create revisions. Each place waits for one key only,
 * the youngest of those that are older and that it cannot share with, and looks again when that key is gone.
 *
 * Source: etcd `client/v3/concurrency`, mutex.go and key.go.
 */
export class PlaceInLine {
  readonly key: Uint8Array;
  /** The place's number in line: the revision at which its key was made. */
  readonly createRevision: bigint;
  readonly #backend: CoordinationBackend;
  readonly #runtime: Runtime;
  readonly #session: Session;
  readonly #request: PlaceRequest;
  #view: View;

  private constructor(
    backend: CoordinationBackend,
    runtime: Runtime,
    session: Session,
    request: PlaceRequest,
    taken: View & { readonly createRevision: bigint },
  ) {
    this.#backend = backend;
    this.#runtime = runtime;
    this.#session = session;
    this.#request = request;
    this.#view = taken;
    this.key = placeKey(request.name, session.leaseId, request.kind);
    this.createRevision = taken.createRevision;
  }

  /**
   * Takes the last place in line. The request is repeated while its outcome is unknown, which is safe because the key belongs to the
   * session. A caller that gives up closes the session, which removes the place even if the request is still in flight.
   * `early` is the answer to a first request that has been sent already.
   */
  static async take(
    backend: CoordinationBackend,
    runtime: Runtime,
    session: Session,
    request: PlaceRequest,
    signal: AbortSignal,
    early?: Promise<TransactionResult>,
  ): Promise<PlaceInLine> {
    const { name } = request;
    const result = await askForPlace(
      backend,
      runtime,
      placeTransaction(request, session.leaseId, false),
      signal,
      early,
    );
    const make = (taken: View & { readonly createRevision: bigint }): PlaceInLine =>
      new PlaceInLine(backend, runtime, session, request, taken);
    if (!result.succeeded) {
      const [own] = kvsOf(result.results[0]);
      if (own === undefined) throw new SessionLostError('the place in line is gone');
      const place = make({ createRevision: own.createRevision, revision: result.revision, ahead: undefined });
      await place.#look(signal);
      return place;
    }
    const [ahead] = kvsOf(result.results[0]);
    const place = make({ createRevision: result.revision, revision: result.revision, ahead });
    if (ahead !== undefined && !isPlace(name, ahead.key)) await place.#look(signal);
    return place;
  }

  /**
   * Takes a place only if the line is empty. Otherwise no key is left, unless keys of locks with longer names forced a second read; so a
   * caller that does not get the first place closes the session.
   */
  static async takeIfFirst(
    backend: CoordinationBackend,
    runtime: Runtime,
    session: Session,
    request: PlaceRequest,
    signal: AbortSignal,
    early?: Promise<TransactionResult>,
  ): Promise<PlaceInLine | undefined> {
    const { name } = request;
    const result = await askForPlace(backend, runtime, placeTransaction(request, session.leaseId, true), signal, early);
    const own = result.succeeded ? undefined : kvsOf(result.results[0])[0];
    const createRevision = result.succeeded ? result.revision : own?.createRevision;
    if (createRevision !== undefined) {
      const taken = { createRevision, revision: result.revision, ahead: undefined };
      return new PlaceInLine(backend, runtime, session, request, taken);
    }
    const [rival] = kvsOf(result.results[1]);
    if (rival === undefined || isPlace(name, rival.key)) return undefined;
    const place = await PlaceInLine.take(backend, runtime, session, request, signal);
    return place.isFirst ? place : undefined;
  }

  /** Whether no place was ahead at the last read. */
  get isFirst(): boolean {
    return this.#view.ahead === undefined;
  }

  /**
   * Waits until it is this place's turn. The place itself is looked for with each look at the line, so that a place whose lease
   * ended meanwhile never has its turn. The turn also comes when `mayPass` returns true for the nearest place ahead.
   *
   * @throws {SessionLostError} when the place is gone.
   * @throws the signal's reason once it has aborted.
   */
  async waitForTurn(signal: AbortSignal, mayPass?: (ahead: KeyValue) => boolean): Promise<void> {
    while (this.#view.ahead !== undefined && mayPass?.(this.#view.ahead) !== true) {
      const change = {
        range: { key: this.#view.ahead.key },
        type: 'delete',
        fromRevision: this.#view.revision + 1n,
      } as const;
      await awaitChange(this.#backend, change, signal, 'standing in line');
      await this.#look(signal);
    }
    if (!this.#session.isAlive) throw new SessionLostError('the lease ended while the session waited in line');
  }

  async #look(signal: AbortSignal): Promise<void> {
    const { name, kind } = this.#request;
    const older = { maxCreateRevision: this.createRevision - 1n };
    const first = await this.#read({ ...lastRivalQuery(name, kind), ...older }, signal);
    const [ahead] = kvsOf(first.results[0]);
    if (ahead === undefined || isPlace(name, ahead.key)) {
      this.#view = { revision: first.revision, ahead };
      return;
    }
    // Locks whose names begin with this one's have keys in the same range. Their number is small, or the names are badly chosen.
    const all = await this.#read({ ...lastRivalQuery(name, kind), ...older, limit: undefined }, signal);
    this.#view = { revision: all.revision, ahead: kvsOf(all.results[0]).find((kv) => isPlace(name, kv.key)) };
  }

  /** Reads the line, provided that this place is still in it. */
  async #read(range: RangeRequest, signal: AbortSignal): Promise<TransactionResult> {
    const { createRevision, key } = this;
    const request = {
      compare: [{ key, target: 'createRevision', createRevision, result: '=' }],
      success: [{ type: 'range', ...range }],
    } as const;
    const call = (options: CallOptions): Promise<TransactionResult> => this.#backend.transact(request, options);
    const result = await standInLine(this.#runtime, signal, call);
    if (!result.succeeded) throw new SessionLostError('the place in line is gone');
    return result;
  }
}

/**
 * The transaction that takes a place. Its success branch reads the last rival first, unless the line has to be empty. Its failure branch
 * reads the place's own key first.
 */
export function placeTransaction(place: PlaceRequest, leaseId: bigint, onlyIfFree: boolean): TransactionRequest {
  const { name, kind, value } = place;
  const key = placeKey(name, leaseId, kind);
  const absent = { target: 'createRevision', createRevision: 0n, result: '=' } as const;
  const put: Operation = { type: 'put', key, value, leaseId };
  const own: Operation = { type: 'range', key, keysOnly: true };
  // Read before the put: whoever is there then is older.
  const rival: Operation = { type: 'range', ...lastRivalQuery(name, kind) };
  if (!onlyIfFree) return { compare: [{ key, ...absent }], success: [rival, put], failure: [own] };
  const compare = [
    { key, ...absent },
    { ...rivalsOf(name, kind), ...absent },
  ];
  return { compare, success: [put], failure: [own, rival] };
}

/** Sends a `placeTransaction` until it is answered. @throws {SessionLostError} if somebody else has written its key; see `early-place.ts`. */
async function askForPlace(
  backend: CoordinationBackend,
  runtime: Runtime,
  request: TransactionRequest,
  signal: AbortSignal,
  early: Promise<TransactionResult> | undefined,
): Promise<TransactionResult> {
  let mayHaveWritten = false;
  const noteFailure = (error: unknown): never => {
    mayHaveWritten ||= isBackendError(error, 'outcomeUnknown');
    throw error;
  };
  // Whatever has failed the early request either has passed, or fails the next one too.
  const first = early && (await untilAborted(early.catch(noteFailure), signal).catch(() => undefined));
  const result =
    first ?? (await standInLine(runtime, signal, (options) => backend.transact(request, options).catch(noteFailure)));
  if (result.succeeded || mayHaveWritten || kvsOf(result.results[0]).length === 0) return result;
  throw new SessionLostError('another client has drawn the same id for its lease');
}

/** The first place of a line, which is its holder: for example the leader of an election. */
export async function firstInLine(
  backend: CoordinationBackend,
  name: string,
  options: CallOptions,
): Promise<{ readonly revision: bigint; readonly first: KeyValue | undefined }> {
  const sort = { by: 'createRevision', order: 'ascending' } as const;
  const range = { ...rivalsOf(name, 'exclusive'), sort };
  const one = await backend.range({ ...range, limit: 1 }, options);
  const [kv] = one.kvs;
  if (kv === undefined || isPlace(name, kv.key)) return { revision: one.revision, first: kv };
  const all = await backend.range(range, options);
  return { revision: all.revision, first: all.kvs.find(({ key }) => isPlace(name, key)) };
}

/** The query for the newest key that a place of `kind` has to wait for. */
function lastRivalQuery(name: string, kind: PlaceKind): RangeRequest {
  const sort = { by: 'createRevision', order: 'descending' } as const;
  return { ...rivalsOf(name, kind), sort, limit: 1, keysOnly: true };
}

/** Asks until a server answers; a lease that has ended is a lost session. */
async function standInLine<T>(
  runtime: Runtime,
  signal: AbortSignal,
  call: (options: CallOptions) => Promise<T>,
): Promise<T> {
  try {
    return await callPersistently(runtime, signal, 'standing in line', call);
  } catch (error) {
    const { cause } = error as { readonly cause?: unknown };
    if (!isBackendError(cause, 'leaseNotFound')) throw error;
    throw new SessionLostError('the lease ended before the session had a place in line', { cause });
  }
}

function kvsOf(result: OperationResult | undefined): readonly KeyValue[] {
  assert(result?.type === 'range', 'a range read is answered as one');
  return result.kvs;
}
