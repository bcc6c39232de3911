import type { Way } from '@flotilla/runtime';
import type { OpenProbe, Probe, ProbeState } from './probe.ts';

/** A probe of one way, with the time that it has been in its state. */
export class TimedProbe {
  readonly way: Way;
  ageMs = 0;
  /** How long the latest answer took. */
  roundTripMs = 0;
  /** Pings that were answered, the opening included. */
  answers = 0;
  readonly #probe: Probe;

  constructor(open: OpenProbe, address: string, way: Way, onChange: (probe: TimedProbe) => void) {
    this.way = way;
    this.#probe = open(address, way.type === 'relayed' ? way.via : undefined, () => {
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

  /** Whether this way has shown that a node other than the target is alive. */
  get hasHeardRelay(): boolean {
    return this.way.type === 'relayed' && this.#probe.hasHeardNode;
  }

  /** Whether the probe has reached the target's machine directly, and waits there for its first answer. */
  get isQueued(): boolean {
    return (
      this.way.type === 'direct' && this.state === 'waiting' && this.answers === 0 && this.#probe.isConnected === true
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
