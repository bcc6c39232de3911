import { ClientError, type MachineClient, RegionRefusalError } from '@flotilla/client';
import { isBusyBy } from '@flotilla/protocol';
import { unreachable } from '@flotilla/runtime';
import { BackendError } from '../backend/backend-error.ts';
import type { MachineCallOptions, MachineChannel } from './machine-channel.ts';

/** The channel to the coordination machine through a cluster's client. */
export class ClientChannel implements MachineChannel {
  readonly #client: MachineClient;
  readonly #onClose: () => Promise<void>;

  /** Owns the client; `onClose` closes the channel's other resources. */
  constructor(client: MachineClient, onClose: () => Promise<void>) {
    this.#client = client;
    this.#onClose = onClose;
  }

  async call(payload: Uint8Array, { kind, signal, sinceMs, timeoutMs }: MachineCallOptions): Promise<Uint8Array> {
    const isRead = kind !== 'write';
    const readPreference = kind === 'anyReplicaRead' ? 'any' : 'leader';
    try {
      return await this.#client.call(payload, { isRead, readPreference, signal, sinceMs, timeoutMs });
    } catch (error) {
      throw backendErrorOf(error);
    }
  }

  async *subscribe(payload: Uint8Array, signal: AbortSignal): AsyncGenerator<Uint8Array> {
    const stream = this.#client.subscribe(payload, { signal });
    try {
      for (let piece = await stream.next(); piece !== undefined; piece = await stream.next()) yield piece;
    } catch (error) {
      if (!signal.aborted) throw backendErrorOf(error);
    } finally {
      stream.close();
    }
  }

  async close(): Promise<void> {
    await this.#client.close();
    await this.#onClose();
  }
}

/** Converts a client's error into a `BackendError`; other errors are returned unchanged. */
function backendErrorOf(cause: unknown): unknown {
  if (!(cause instanceof ClientError)) return cause;
  const { code, message } = cause;
  switch (code) {
    case 'invalidArgument':
    case 'cancelled':
    case 'outcomeUnknown':
    case 'unavailable':
    case 'closed':
    case 'damaged':
      return new BackendError(code, message, { cause });
    case 'deadlineExceeded':
      return new BackendError('timeout', message, { cause });
    case 'regionError':
      return new BackendError(isFull(cause) ? 'noSpace' : 'unavailable', message, { cause });
    case 'denied':
      return new BackendError('permissionDenied', message, { cause });
    case 'rejected':
    case 'batchIncomplete':
      return new BackendError('unavailable', message, { cause });
    default:
      return unreachable(code, 'client error');
  }
}

/** Whether the stores have no room, on their disks or for more watches; trying again does not help soon. */
function isFull(error: ClientError): boolean {
  if (!(error instanceof RegionRefusalError)) return false;
  const { regionError } = error;
  return isBusyBy(regionError, 'diskFull') || isBusyBy(regionError, 'tooManySubscriptions');
}
