import type { Route } from '@flotilla/runtime';
import type { OpenProbe, Probe, ProbeState } from './probe.ts';

/** A probe of one route, with the time that it has been in its state. */
export class TimedProbe {
  readonly route: Route;
  ageMs = 0;
  /** How long the latest answer took. */
  roundTripMs = 0;
  /** Pings that were answered, the opening included. */
  answers = 0;
  readonly #probe: Probe;

  constructor(open: OpenProbe, address: string, route: Route, onChange: (probe: TimedProbe) => void) {
    this.route = route;
    this.#probe = open(address, route.type === 'relayed' ? route.via : undefined, () => {
      if (this.state === 'answered') {
        this.roundTripMs = this.ageMs;
        this.answers += 1;
      }
      this.ageMs = 0;
      onChange(this);
    });
  }

  get state(): ProbeState {
    return this.#probe.state;
  }

  /** Whether this route has shown that a node other than the target is alive. */
  get hasHeardRelay(): boolean {
    return this.route.type === 'relayed' && this.#probe.hasHeardNode;
  }

  /** Whether the probe has reached the target's machine directly, and waits there for its first answer. */
  get isQueued(): boolean {
    return (
      this.route.type === 'direct' && this.state === 'waiting' && this.answers === 0 && this.#probe.isConnected === true
    );
  }

  ping(): void {
    this.ageMs = 0;
    this.#probe.ping();
  }

  close(): void {
    this.#probe.close();
  }
}
