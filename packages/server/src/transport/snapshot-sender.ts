import { type raft_serverpb, tinykvpb } from '@flotilla/protocol';
import type { CallFailure, Connection } from '@flotilla/rpc';
import { CodedError, Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import type { TransportConfig } from '../config.ts';
import { connectToPeer } from './peer-connection.ts';
import type { StoreResolver } from './transport-stream.ts';

/** Why a snapshot did not arrive. Nothing of it is kept at the receiver, unless the answer alone was lost. */
export type SnapshotSendErrorCode = 'unknownStore' | 'aborted' | 'timeout' | 'rejected' | 'sourceFailed';

/** A snapshot that could not be sent. */
export class SnapshotSendError extends CodedError<SnapshotSendErrorCode> {
  override name = 'SnapshotSendError';
}

/** The options of `sendSnapshot`. */
export interface SnapshotSenderOptions {
  readonly clusterId: number;
  readonly resolve: StoreResolver;
  readonly config: TransportConfig;
  readonly runtime: Runtime;
}

/**
 * Streams one snapshot on a connection of its own, so that its bytes do not delay heartbeats: first the message, then the
 * files in chunks, no faster than the receiver stores them.
 *
 * @throws {SnapshotSendError} with the reason as `code`.
 */
export async function sendSnapshot(
  options: SnapshotSenderOptions,
  message: raft_serverpb.RaftMessage,
  files: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
): Promise<void> {
  const { config, runtime, resolve } = options;
  const storeId = message.toPeer?.storeId ?? 0;
  const timeout = (limitMs: number) =>
    new SnapshotSendError('timeout', `the snapshot was not sent within ${limitMs} ms`);
  using deadline = new Deadline(runtime, { timeoutMs: config.snapshotTimeoutMs, signal }, { timeout });
  const ending = deadline.signal;
  let connection: Connection | undefined;
  try {
    ending.throwIfAborted();
    const address = await resolve(storeId, ending);
    if (address === undefined) throw new SnapshotSendError('unknownStore', `store ${storeId} is not known`);
    connection = connectToPeer(address, options);
    await stream(connection, chunksOf(message, files, config.snapshotChunkBytes), ending);
  } catch (error) {
    if (error instanceof SnapshotSendError) throw error;
    if (deadline.endedBy === 'timeout') throw deadline.ended;
    const code = signal.aborted ? 'aborted' : 'rejected';
    const reason = Error.isError(error) ? error.message : String(error);
    throw new SnapshotSendError(code, `store ${storeId} did not take the snapshot: ${reason}`, { cause: error });
  } finally {
    connection?.close();
  }
}

async function stream(
  connection: Connection,
  chunks: AsyncIterable<raft_serverpb.SnapshotChunk>,
  signal: AbortSignal,
): Promise<void> {
  const ended = new AbortController();
  let onDrain = (): void => {};
  let onEnd!: (failure: CallFailure | undefined) => void;
  const answered = new Promise<CallFailure | undefined>((resolve) => {
    onEnd = (failure) => {
      ended.abort();
      resolve(failure);
    };
  });
  const open = await connection.stream(tinykvpb.TinyKv.snapshot, { onDrain: () => onDrain(), onEnd }, { signal });
  const drained = (): Promise<void> =>
    new Promise((resolve) => {
      onDrain = resolve;
    });
  const iterator = chunks[Symbol.asyncIterator]();
  try {
    // After a refusal there is no use in reading on. `Promise.race` with the answer would keep every chunk in memory until the end.
    while (!ended.signal.aborted) {
      const next = await untilAborted(iterator.next(), ended.signal);
      if (next.done === true) break;
      if (!open.write(next.value)) await untilAborted(drained(), ended.signal);
    }
    open.end();
  } catch (error) {
    if (!ended.signal.aborted) throw error;
  } finally {
    void iterator.return?.();
  }
  const failure = await answered;
  if (failure !== undefined) throw failure.cause;
}

async function* chunksOf(
  message: raft_serverpb.RaftMessage,
  files: AsyncIterable<Uint8Array>,
  chunkBytes: number,
): AsyncGenerator<raft_serverpb.SnapshotChunk> {
  const nothing = new Uint8Array();
  yield { message, data: nothing, isLast: false };
  try {
    for await (const file of files) {
      for (let start = 0; start < file.length; start += chunkBytes) {
        yield { message: undefined, data: file.subarray(start, start + chunkBytes), isLast: false };
      }
    }
  } catch (cause) {
    throw new SnapshotSendError('sourceFailed', 'the snapshot could not be read', { cause });
  }
  yield { message: undefined, data: nothing, isLast: true };
}
