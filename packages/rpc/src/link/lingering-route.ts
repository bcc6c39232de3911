import { linkTiming } from './link-timing.ts';
import type { LinkTraffic } from './link-traffic.ts';
import type { TimedProbe } from './timed-probe.ts';

/** The connections through a relay that is no longer needed. They are left time for their calls, for as long as the relay still works. */
export class LingeringRoute {
  readonly #traffic: LinkTraffic;
  readonly #probe: TimedProbe;
  #leftMs = linkTiming.lingerMs;

  constructor(traffic: LinkTraffic, probe: TimedProbe) {
    this.#traffic = traffic;
    this.#probe = probe;
  }

  /** Returns whether the connections may stay, given that a ping may take `limitMs`. */
  tick(limitMs: number): boolean {
    const probe = this.#probe;
    this.#traffic.tick();
    this.#leftMs -= linkTiming.tickMs;
    probe.ageMs += linkTiming.tickMs;
    if (probe.state === 'answered' && probe.ageMs >= linkTiming.unansweredMs) probe.ping();
    const isWorking = probe.state === 'answered' || (probe.state === 'waiting' && probe.ageMs < limitMs);
    return isWorking && this.#leftMs > 0 && !this.#traffic.isEmpty;
  }

  end(): void {
    this.#probe.close();
    this.#traffic.cut('the connection through a relay was given up for the direct way');
  }
}
