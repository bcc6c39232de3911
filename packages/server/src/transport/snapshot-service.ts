import { raft_serverpb } from '@flotilla/protocol';
import type { RaftStoreHandle, SnapshotReceiver } from '@flotilla/raftstore';
import { RequestError } from '@flotilla/rpc';
import { decodeRequest, type RequestStream } from '@flotilla/rpc/server';
import type { TimerHandle, Timers } from '@flotilla/runtime';

/** Receives the snapshots that other stores send. */
export class SnapshotService {
  readonly #store: RaftStoreHandle;
  readonly #timers: Timers;
  readonly #idleTimeoutMs: number;
  #isDraining = false;

  constructor(store: RaftStoreHandle, timers: Timers, idleTimeoutMs: number) {
    this.#store = store;
    this.#timers = timers;
    this.#idleTimeoutMs = idleTimeoutMs;
  }

  /** Receives one snapshot, no faster than it can be stored. */
  async receive(stream: RequestStream): Promise<raft_serverpb.Done> {
    if (this.#isDraining) throw closing();
    const chunks = withIdleTimeout(stream, this.#timers, this.#idleTimeoutMs);
    let receiver: SnapshotReceiver | undefined;
    let isComplete = false;
    try {
      for await (const bytes of chunks) {
        if (isComplete) throw new RequestError('invalidArgument', 'a chunk follows the last one');
        const { message, data, isLast } = decodeRequest(raft_serverpb.SnapshotChunk.decode, bytes);
        if (receiver === undefined) {
          if (message === undefined) throw new RequestError('invalidArgument', 'message: the first chunk lacks it');
          refuseForOthers(this.#store.storeId, message);
          receiver = await this.#store.receiveSnapshot(message).catch(refuseSnapshot);
        } else if (message !== undefined) {
          throw new RequestError('invalidArgument', 'message: only the first chunk may bring one');
        }
        if (data.length > 0) await receiver.write(data);
        isComplete = isLast;
      }
      if (receiver === undefined) throw new RequestError('invalidArgument', 'the stream ended before its first chunk');
      if (!isComplete) throw new RequestError('invalidArgument', 'the stream ended before its last chunk');
      await receiver.finish().catch(refuseSnapshot);
      return {};
    } catch (error) {
      await receiver?.abort();
      throw error;
    }
  }

  /** Refuses new snapshots. */
  drain(): void {
    this.#isDraining = true;
  }
}

/** Whether a message is for another store, which was at this address before. */
export function isForAnother(storeId: number, { toPeer }: raft_serverpb.RaftMessage): boolean {
  const meant = toPeer?.storeId ?? 0;
  return meant !== 0 && meant !== storeId;
}

/** Ends the stream of a store that expects another one here, so that it looks up where that one is now. */
function refuseForOthers(storeId: number, message: raft_serverpb.RaftMessage): void {
  if (!isForAnother(storeId, message)) return;
  throw new RequestError(
    'failedPrecondition',
    `the message is for store ${message.toPeer?.storeId}; this is store ${storeId}`,
  );
}

function closing(): RequestError {
  return new RequestError('unavailable', 'the store is shutting down');
}

/** Throws the status for a snapshot that the store does not take, by the error's stable code. */
function refuseSnapshot(error: unknown): never {
  const code = (error as { readonly code?: unknown } | null)?.code;
  const message = Error.isError(error) ? error.message : String(error);
  if (code === 'tooManySnapshots' || code === 'diskFull')
    throw new RequestError('resourceExhausted', message, { cause: error });
  if (code === 'malformedSnapshot') throw new RequestError('invalidArgument', message, { cause: error });
  throw error;
}

/** The requests, stopped when the sender is silent for too long; the time that the receiver takes does not count. */
async function* withIdleTimeout(stream: RequestStream, timers: Timers, idleMs: number): AsyncGenerator<Buffer> {
  const watch = (): TimerHandle =>
    timers.after(idleMs, () => stream.fail(new RequestError('deadlineExceeded', `nothing came for ${idleMs} ms`)));
  let timer = watch();
  try {
    for await (const bytes of stream.requests) {
      timer.cancel();
      yield bytes;
      timer = watch();
    }
  } finally {
    timer.cancel();
  }
}
