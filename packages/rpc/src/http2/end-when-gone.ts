import type { Timers } from '@flotilla/runtime';

/** When a connection is probed. */
export interface ProbeTimes {
  readonly everyMs: number;
  /** How long a sign of life may take. */
  readonly patienceMs: number;
}

/** What is probed of either end of a connection. */
export interface ProbedConnection {
  readonly bytesRead: number;
  ping(callback: () => void): void;
  destroy(): void;
  whenClosed(callback: () => void): void;
}

/**
 * Ends a connection whose peer answers no more. A host that loses its power or its network does not close its connections, and their streams
 * would stay for as long as this process runs. Any bytes are a sign of life, since the answer to a ping may wait behind a large message.
 */
export function endWhenGone(
  connection: ProbedConnection,
  timers: Pick<Timers, 'after' | 'defer' | 'every'>,
  times: ProbeTimes,
  isInUse: () => boolean = () => true,
): void {
  const probes = timers.every(times.everyMs, () => {
    if (!isInUse()) return;
    const { bytesRead } = connection;
    const patience = timers.after(times.patienceMs, () => {
      // Where this process stood still, the answer may be there and unread.
      timers.defer(() => {
        if (connection.bytesRead === bytesRead) connection.destroy();
      });
    });
    patience.keepAlive?.(false);
    connection.ping(() => patience.cancel());
  });
  probes.keepAlive?.(false);
  connection.whenClosed(() => probes.cancel());
}
