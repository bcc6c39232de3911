import { DiskWait, type DiskWork } from '@flotilla/engine';
import type { Runtime } from '@flotilla/runtime';

/** The dependencies of a disk's latency. */
export interface DiskLatencyOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly tickMs: number;
  /** The operations of each database in this part of the disk. */
  readonly databases: readonly (() => DiskWork | undefined)[];
  /** Uses the disk as the store's own work does, and never rejects. Resolves with `false` if the disk could not be tried. */
  readonly probe: () => Promise<boolean>;
}

/** For how long a slow operation is held against a disk. */
const memoryMs = 2_500;
/** A single quick probe may be a good moment of a slow disk. */
const leastProbes = 2;
/** Without so many probes, only a wait of this length is told. A shorter one may be the beginning of a hang, and would pass for quick. */
const tellingMs = 1_000;

interface Sample {
  readonly ms: number;
  readonly isProbe: boolean;
  ageMs: number;
}

/** How quick one part of this store's disk is: by the operations that are under way anyway, and by probes when somebody has to know. */
export class DiskLatency {
  readonly #options: DiskLatencyOptions;
  readonly #waits: readonly DiskWait[];
  #samples: Sample[] = [];
  #waitMs = 0;
  /** The probe under way, with the longest wait since it began. */
  #probe: { readonly beganMs: number; waitMs: number } | undefined;
  #probedWaitMs: number | undefined;

  constructor(options: DiskLatencyOptions) {
    this.#options = options;
    this.#waits = options.databases.map(() => new DiskWait(options.runtime.timers, options.tickMs));
  }

  /** For how long the oldest operation has been under way. */
  get waitMs(): number {
    return this.#waitMs;
  }

  /** The longest wait during the last probe; `undefined` while the first probe since `forgetProbes` has not ended. */
  get probedWaitMs(): number | undefined {
    return this.#probedWaitMs;
  }

  /** The least that the disk takes now. A store judges itself by this figure. */
  get leastMs(): number {
    return Math.max(this.#waitMs, this.#probedWaitMs ?? 0);
  }

  /** The most that the disk has taken lately, which other stores compare themselves with; `undefined` while too little is known. */
  get mostMs(): number | undefined {
    const probes = this.#samples.filter(({ isProbe }) => isProbe).length;
    const probingMs = this.#probe === undefined ? 0 : this.#options.runtime.clock.monotonicMs() - this.#probe.beganMs;
    const mostMs = Math.ceil(Math.max(probingMs, ...this.#samples.map(({ ms }) => ms)));
    return probes >= leastProbes || mostMs >= tellingMs ? mostMs : undefined;
  }

  tick(): void {
    const { databases, tickMs } = this.#options;
    this.#waitMs = 0;
    for (const [position, wait] of this.#waits.entries()) {
      wait.tick(databases[position]?.());
      this.#waitMs = Math.max(this.#waitMs, wait.ms);
    }
    if (this.#probe !== undefined) this.#probe.waitMs = Math.max(this.#probe.waitMs, this.#waitMs);
    if (this.#samples.length > 0) {
      for (const sample of this.#samples) sample.ageMs += tickMs;
      this.#samples = this.#samples.filter(({ ageMs }) => ageMs <= memoryMs);
    }
    if (this.#waitMs > 0) this.#samples.push({ ms: this.#waitMs, isProbe: false, ageMs: 0 });
  }

  forgetProbes(): void {
    this.#probedWaitMs = undefined;
  }

  /** Tries the disk, unless a probe is still under way. */
  async probe(): Promise<void> {
    if (this.#probe !== undefined) return;
    const { clock } = this.#options.runtime;
    const probe = { beganMs: clock.monotonicMs(), waitMs: 0 };
    this.#probe = probe;
    const isTried = await this.#options.probe();
    this.#probedWaitMs = probe.waitMs;
    this.#probe = undefined;
    if (isTried) this.#samples.push({ ms: clock.monotonicMs() - probe.beganMs, isProbe: true, ageMs: 0 });
  }
}
