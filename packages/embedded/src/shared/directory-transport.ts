import type { LocalStore } from '@flotilla/client';
import type { CloseOptions } from '@flotilla/runtime';
import type { Identity, SchedulerCall } from './question.ts';

/** How a process reaches the database of a shared directory at present: as the holder, which is its server, or as a client of the holder. */
export interface DirectoryTransport extends Required<Pick<LocalStore, 'call' | 'stream'>> {
  readonly identity: Identity;
  askScheduler(call: SchedulerCall, args: readonly unknown[]): Promise<unknown>;
  metrics(): Promise<string>;
  close(options?: CloseOptions): Promise<void>;
}

/** A call has lost its connection to the holder. */
export class TransportLostError extends Error {
  override name = 'TransportLostError';
  /** Whether the call may have taken effect. */
  readonly wasBegun: boolean;

  constructor(wasBegun: boolean) {
    super('the process that held the shared directory has left');
    this.wasBegun = wasBegun;
  }
}
