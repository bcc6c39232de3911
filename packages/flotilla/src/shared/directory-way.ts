import type { LocalStore } from '@flotilla/client';
import type { Identity, SchedulerCall } from './socket-message.ts';

/** A process's present way to the database of a shared directory: as its holder, or as the holder's guest. */
export interface DirectoryWay extends Identity, Required<Pick<LocalStore, 'call' | 'stream'>> {
  askScheduler(call: SchedulerCall, args: readonly unknown[]): Promise<unknown>;
  close(): Promise<void>;
}

/** A call has lost its way to the database. */
export class WayLostError extends Error {
  override name = 'WayLostError';
  /** Whether the call may have taken effect. */
  readonly wasBegun: boolean;

  constructor(wasBegun: boolean) {
    super('the process that held the shared directory has left');
    this.wasBegun = wasBegun;
  }
}
