import type { ProbeTimes } from '../http2/end-when-gone.ts';
import { http2Error } from '../http2/http2-frame.ts';

/** When a client pings one server, over all its connections to it. Source: gRPC's proposal A8, "Client-side Keepalive". */
export class Keepalive {
  #times: ProbeTimes;

  constructor(times: ProbeTimes) {
    this.#times = times;
  }

  /** For the next connection. */
  get times(): ProbeTimes {
    return this.#times;
  }

  /** A server that ends a connection for its pings gets half as many on the next. */
  takeGoAway(code: number, reason: string): void {
    if (code !== http2Error.enhanceYourCalm || reason !== 'too_many_pings') return;
    this.#times = { ...this.#times, everyMs: 2 * this.#times.everyMs };
  }
}
