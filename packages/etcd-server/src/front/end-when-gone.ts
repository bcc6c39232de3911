import type { Http2Connection } from '@flotilla/rpc/server';
import type { Timers } from '@flotilla/runtime';

/** When a connection is probed. */
export interface ProbeTimes {
  readonly everyMs: number;
  /** How long an answer may take. */
  readonly patienceMs: number;
}

/** As the port's other servers do. A client whose event loop stands still for less keeps its connection. */
const defaultTimes: ProbeTimes = { everyMs: 30_000, patienceMs: 20_000 };

/**
 * Ends a connection whose client answers no more. A host that loses its power or its network does not close its
 * connections, and its watches would be served for as long as this process runs.
 */
export function endWhenGone(connection: Http2Connection, timers: Timers, times: ProbeTimes = defaultTimes): void {
  const probes = timers.every(times.everyMs, () => {
    if (connection.isClosed) return;
    let isAnswered = false;
    const patience = timers.after(times.patienceMs, () => {
      // Where this process stood still, the answer may be there and unread.
      timers.defer(() => {
        if (!isAnswered) connection.destroy();
      });
    });
    connection.ping(() => {
      isAnswered = true;
      patience.cancel();
    });
  });
  connection.whenClosed(() => probes.cancel());
}
