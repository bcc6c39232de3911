import { type Instance, instanceStatus } from './instance.ts';

/** An instance as a node holds it. */
export interface InstanceRecord extends Instance {
  renewTimestamp: bigint;
  /** When its lease began, by the monotonic clock: evictions follow no wall clock. */
  renewedAtMs: number;
  /** Whether the version came from a peer, whose clock may be ahead of ours. */
  isForeign: boolean;
  /** The timestamp that the app got by the last change of this instance. */
  changedAt: bigint;
}

/** An instance that left the list of an app. */
export interface Departure {
  readonly zone: string;
  readonly hostname: string;
  readonly leftAt: bigint;
}

/** The number of departures that are remembered for delta answers. */
const maxDepartures = 1_000;

/** Something that polls compare timestamps with: an app, or its instances in one zone. */
export interface Versioned {
  /** When it last changed; renewals do not count. */
  readonly latest: bigint;
  /** Whether an instance of it is ready. */
  readonly hasReady: boolean;
  /** Remembers that a poller was told of this version; false when it was told before. */
  tell(poller: string): boolean;
}

class Version {
  latest: bigint;
  #told: Set<string> | undefined;

  constructor(latest: bigint) {
    this.latest = latest;
  }

  change(stamp: bigint): void {
    this.latest = stamp;
    this.#told = undefined;
  }

  tell(poller: string): boolean {
    this.#told ??= new Set();
    if (this.#told.has(poller)) return false;
    this.#told.add(poller);
    return true;
  }
}

/** The instances of an app in one zone. */
export class AppZone extends Version implements Versioned {
  readonly zone: string;
  /** By hostname. */
  readonly instances = new Map<string, InstanceRecord>();

  constructor(zone: string, latest: bigint) {
    super(latest);
    this.zone = zone;
  }

  get hasReady(): boolean {
    for (const { status } of this.instances.values()) if (status === instanceStatus.ready) return true;
    return false;
  }
}

/** An app: all instances of one appid in one env. */
export class App extends Version implements Versioned {
  readonly env: string;
  readonly appid: string;
  readonly zones = new Map<string, AppZone>();
  /** The latest departures, the oldest first; those up to `forgottenUntil` have been dropped. */
  readonly departures: Departure[] = [];
  forgottenUntil: bigint;
  /** How callers are to spread over its zones, as JSON; undefined while no operator says. */
  schedule: string | undefined;
  /** Rises with every change and every renewal. */
  revision = 0;

  constructor(env: string, appid: string, latest: bigint) {
    super(latest);
    this.env = env;
    this.appid = appid;
    // What happened to an earlier app of this name is not known.
    this.forgottenUntil = latest;
  }

  depart(zone: string, hostname: string, leftAt: bigint): void {
    this.departures.push({ zone, hostname, leftAt });
    if (this.departures.length < 2 * maxDepartures) return;
    const forgotten = this.departures.splice(0, maxDepartures);
    this.forgottenUntil = forgotten.at(-1)?.leftAt ?? this.forgottenUntil;
  }

  get hasReady(): boolean {
    for (const zone of this.zones.values()) if (zone.hasReady) return true;
    return false;
  }

  *instances(): Iterable<InstanceRecord> {
    for (const { instances } of this.zones.values()) yield* instances.values();
  }

  get size(): number {
    let size = 0;
    for (const { instances } of this.zones.values()) size += instances.size;
    return size;
  }
}
