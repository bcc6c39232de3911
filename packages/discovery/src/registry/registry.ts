import type { Clock, Random } from '@flotilla/runtime';
import { App, AppZone, type InstanceRecord, type Versioned } from '../app.ts';
import type { AppSchedule } from '../app-schedule.ts';
import type { Durations } from '../durations.ts';
import {
  appKey,
  type Instance,
  type InstanceId,
  idOf,
  instanceKey,
  instanceStatus,
  type KeptOverride,
  type StatusOverride,
} from '../instance.ts';
import type {
  CancelRequest,
  OverrideRequest,
  RegisterRequest,
  RenewRequest,
  SetRequest,
} from '../wire/discovery-request.ts';
import { evictionLimit, type GuardVerdict, RenewalGuard } from './renewal-guard.ts';
import { nanosOf, StampClock, stampAfter } from './stamp-clock.ts';

/** The outcome of a registration. */
export type RegisterOutcome =
  | { readonly type: 'registered'; readonly instance: Instance }
  /** The held version is newer. */
  | { readonly type: 'outdated' }
  /** The instance was cancelled after the registration that a peer tells of. */
  | { readonly type: 'cancelled'; readonly cancelledAt: bigint };

/** The outcome of a renewal. */
export type RenewOutcome =
  | { readonly type: 'renewed'; readonly instance: Instance }
  /** The sender's version is older than `instance`. */
  | { readonly type: 'conflict'; readonly instance: Instance }
  /** Not held here, or the sender's version is newer: it should register the instance. */
  | { readonly type: 'unknown'; readonly isHeld: boolean };

/** The outcome of a cancel; a peer's outdated cancel is void. */
export type CancelOutcome =
  | { readonly type: 'cancelled'; readonly region: string; readonly cancelledAt: bigint }
  | { readonly type: 'void' }
  | { readonly type: 'unknown' };

/** The outcome of a set; `setAt` is the new version of the instances that it changed. */
export type SetOutcome =
  | { readonly type: 'set'; readonly setAt: bigint; readonly hostnames: ReadonlySet<string> }
  | { readonly type: 'unknown'; readonly hostname: string };

/** A cancel that is remembered, so that late news cannot bring the instance back. */
export interface CancelMark extends InstanceId {
  readonly region: string;
  readonly cancelledAt: bigint;
  readonly seenAtMs: number;
}

/** The result of one round of evictions. */
export interface EvictionRound extends GuardVerdict {
  readonly evicted: readonly InstanceId[];
  /** Instances that were silent for longer than a lease and stay. */
  readonly retained: number;
}

/** The dependencies of a {@link Registry}. */
export interface RegistryOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly rules: Pick<Durations, 'leaseMs' | 'protectedLeaseMs' | 'cancelMemoryMs'>;
  /** Called for each change of an app's list, with the zone that it happened in. */
  readonly onChange: (env: string, appid: string, zone: string) => void;
  /** The overrides that the node had when it stopped. */
  readonly overrides?: readonly KeptOverride[] | undefined;
  /** Called when an override is set or removed. */
  readonly onOverride?: () => void;
}

/**
 * All instances that one node holds, and the rules by which news replace each other: of two versions of an instance the one
 * with the greater dirty timestamp stays, in whichever order they come. It knows neither peers nor pollers.
 */
export class Registry {
  readonly guard = new RenewalGuard();
  readonly #options: RegistryOptions;
  readonly #stamps: StampClock;
  readonly #apps = new Map<string, App>();
  /** Status overrides by instance key; they outlive the instances. */
  readonly #overrides = new Map<string, KeptOverride>();
  /** How callers are to spread over zones, as JSON, by app key; also of apps that are not there. */
  #schedules: ReadonlyMap<string, string> = new Map();
  /** By instance key, the oldest first. */
  readonly #cancels = new Map<string, CancelMark>();
  #size = 0;

  constructor(options: RegistryOptions) {
    this.#options = options;
    this.#stamps = new StampClock(options.clock);
    for (const override of options.overrides ?? []) this.#overrides.set(instanceKey(override), override);
  }

  /** Instances held, of all apps. */
  get size(): number {
    return this.#size;
  }

  get appCount(): number {
    return this.#apps.size;
  }

  apps(): Iterable<App> {
    return this.#apps.values();
  }

  app(env: string, appid: string): App | undefined {
    return this.#apps.get(appKey(env, appid));
  }

  /** The version that a poll compares its timestamp with: that of one zone of an app, or of the whole app when `zone` is empty. */
  versionOf(env: string, appid: string, zone: string): Versioned | undefined {
    const app = this.app(env, appid);
    return zone === '' ? app : app?.zones.get(zone);
  }

  find({ env, appid, zone, hostname }: InstanceId): InstanceRecord | undefined {
    return this.app(env, appid)?.zones.get(zone)?.instances.get(hostname);
  }

  *instances(): Iterable<InstanceRecord> {
    for (const app of this.#apps.values()) yield* app.instances();
  }

  /** All overrides, also the removed ones, which outdate those that a peer may still have. */
  overrides(): KeptOverride[] {
    return [...this.#overrides.values()];
  }

  cancelMarks(): Iterable<CancelMark> {
    return this.#cancels.values();
  }

  register(request: RegisterRequest): RegisterOutcome {
    const held = this.find(request);
    const cancelledAt = this.#cancels.get(instanceKey(request))?.cancelledAt ?? 0n;
    const given = request.dirtyTimestamp;
    if (request.isFromZone && given > 0n && given < cancelledAt) return { type: 'cancelled', cancelledAt };
    const foreign = held?.isForeign === true && held.dirtyTimestamp > cancelledAt ? held.dirtyTimestamp : cancelledAt;
    const now = this.#stamps.next();
    const dirtyTimestamp = given > 0n && given >= cancelledAt ? given : stampAfter(now, foreign);
    if (held !== undefined && held.dirtyTimestamp > dirtyTimestamp) return { type: 'outdated' };
    const content = this.#withOverride(contentOf(request), request.override);
    const wasReady = held?.status === instanceStatus.ready && content.status === instanceStatus.ready;
    const instance = this.#store({
      ...content,
      regTimestamp: request.regTimestamp > 0n ? request.regTimestamp : now,
      upTimestamp: wasReady ? held.upTimestamp : request.upTimestamp > 0n ? request.upTimestamp : now,
      renewTimestamp: now - nanosOf(request.idleMs),
      dirtyTimestamp: request.isFromZone ? versionWith(content, request, dirtyTimestamp) : dirtyTimestamp,
      latestTimestamp: now,
      renewedAtMs: this.#leaseFrom(held, request.idleMs),
      isForeign: request.isFromZone,
    });
    return { type: 'registered', instance };
  }

  renew(request: RenewRequest): RenewOutcome {
    const held = this.find(request);
    if (held === undefined) return { type: 'unknown', isHeld: false };
    this.#renewLease(held, request.idleMs);
    const { dirtyTimestamp } = request;
    if (dirtyTimestamp > 0n && dirtyTimestamp < held.dirtyTimestamp) return { type: 'conflict', instance: held };
    if (dirtyTimestamp > held.dirtyTimestamp) return { type: 'unknown', isHeld: true };
    return { type: 'renewed', instance: held };
  }

  cancel(request: CancelRequest): CancelOutcome {
    const held = this.find(request);
    const region = held?.region ?? request.region;
    const given = request.cancelledAt;
    if (request.isFromZone && given > 0n) {
      if (held !== undefined && given < held.dirtyTimestamp) return { type: 'void' };
      this.#rememberCancel({ ...request, region }, given);
      if (held === undefined) return { type: 'unknown' };
      this.#remove(held);
      this.guard.instanceCancelled();
      return { type: 'cancelled', region, cancelledAt: given };
    }
    if (held === undefined) return { type: 'unknown' };
    const cancelledAt = given > held.dirtyTimestamp ? given : stampAfter(this.#stamps.next(), held.dirtyTimestamp);
    this.#rememberCancel({ ...request, region }, cancelledAt);
    this.#remove(held);
    this.guard.instanceCancelled();
    return { type: 'cancelled', region, cancelledAt };
  }

  set(request: SetRequest): SetOutcome {
    const { env, appid, zone, changes } = request;
    const targets = changes.map((change) => ({ change, held: this.find({ env, appid, zone, ...change }) }));
    const stranger = targets.find(({ held }) => held === undefined);
    if (stranger !== undefined) return { type: 'unknown', hostname: stranger.change.hostname };
    const foreign = targets.reduce(
      (latest, { held }) => (held?.isForeign === true && held.dirtyTimestamp > latest ? held.dirtyTimestamp : latest),
      0n,
    );
    const setAt = request.setAt > 0n ? request.setAt : stampAfter(this.#stamps.next(), foreign);
    const hostnames = new Set<string>();
    for (const { change } of targets) {
      // Looked up again, since a hostname may stand in the list twice.
      const held = this.find({ env, appid, zone, hostname: change.hostname }) as InstanceRecord;
      if (setAt < held.dirtyTimestamp) continue;
      const own = { ...held, status: change.status ?? held.override?.ownStatus ?? held.status };
      const { status, override } = this.#withOverride(own, undefined);
      const becameReady = status === instanceStatus.ready && held.status !== instanceStatus.ready;
      this.#store({
        ...held,
        status,
        override,
        metadata: change.metadata === undefined ? held.metadata : { ...held.metadata, ...change.metadata },
        upTimestamp: becameReady ? this.#stamps.next() : held.upTimestamp,
        dirtyTimestamp: setAt,
        latestTimestamp: setAt,
        isForeign: held.isForeign || request.isFromZone,
      });
      hostnames.add(change.hostname);
    }
    return { type: 'set', setAt, hostnames };
  }

  /** Sets or removes the status override of an instance; false when the instance is not held. */
  override(request: OverrideRequest): boolean {
    const held = this.find(request);
    if (held === undefined) return false;
    const setAt = stampAfter(stampAfter(this.#stamps.next(), held.dirtyTimestamp), held.override?.setAt ?? 0n);
    const own = { ...held, status: held.override?.ownStatus ?? held.status };
    const word = { status: request.status, setAt, ownStatus: own.status };
    this.#store({ ...this.#withOverride(own, word), dirtyTimestamp: setAt, latestTimestamp: setAt });
    return true;
  }

  /** Replaces the zone schedules of all apps. An app whose schedule differs counts as changed. */
  schedule(schedules: readonly AppSchedule[]): void {
    this.#schedules = new Map(
      schedules.map(({ env, appid, clients, remark }) => [appKey(env, appid), JSON.stringify({ clients, remark })]),
    );
    for (const [key, app] of this.#apps) {
      const schedule = this.#schedules.get(key);
      if (schedule === app.schedule) continue;
      app.schedule = schedule;
      const stamp = this.#stamps.next();
      for (const zone of app.zones.values()) this.#changed(app, zone, stamp);
    }
  }

  /**
   * Takes over an instance that a peer holds, if it is newer than what is held here. Its lease goes on from where it was: nobody
   * gets a fresh one by changing nodes. Returns whether it was taken.
   *
   * @param idleMs How long ago it was renewed, by the peer's clock.
   */
  adopt(instance: Instance, idleMs: number): boolean {
    const held = this.find(instance);
    if (held !== undefined && held.dirtyTimestamp >= instance.dirtyTimestamp) {
      held.renewedAtMs = this.#leaseFrom(held, idleMs);
      return false;
    }
    const cancelledAt = this.#cancels.get(instanceKey(instance))?.cancelledAt ?? 0n;
    if (instance.dirtyTimestamp < cancelledAt) return false;
    const own = { ...instance, status: instance.override?.ownStatus ?? instance.status };
    const content = this.#withOverride(own, instance.override);
    this.#store({
      ...content,
      dirtyTimestamp: versionWith(content, instance, instance.dirtyTimestamp),
      renewedAtMs: this.#leaseFrom(held, idleMs),
      isForeign: true,
    });
    return true;
  }

  /** Ends a round: takes out instances that are silent for too long, as far as the guard allows. */
  evict(): EvictionRound {
    const { clock, random, rules } = this.#options;
    const verdict = this.guard.endRound();
    const now = clock.monotonicMs();
    const bearableMs = verdict.isProtected ? rules.protectedLeaseMs : rules.leaseMs;
    const silent: InstanceRecord[] = [];
    let late = 0;
    for (const instance of this.instances()) {
      const idleMs = now - instance.renewedAtMs;
      if (idleMs > rules.leaseMs) late += 1;
      if (idleMs > bearableMs) silent.push(instance);
    }
    const count = Math.min(silent.length, evictionLimit(this.#size));
    for (let index = 0; index < count; index += 1) {
      const chosen = random.integer(index, silent.length);
      [silent[index], silent[chosen]] = [silent[chosen] as InstanceRecord, silent[index] as InstanceRecord];
    }
    const evicted = silent.slice(0, count);
    for (const instance of evicted) this.#remove(instance);
    this.#forgetCancels(now - rules.cancelMemoryMs);
    return { ...verdict, evicted, retained: late - count };
  }

  /** Applies the newest status override, if there is one, to an instance that carries its process's own status. */
  #withOverride<Content extends InstanceId & Pick<Instance, 'status'>>(own: Content, told: StatusOverride | undefined) {
    const key = instanceKey(own);
    let word = this.#overrides.get(key);
    if (told !== undefined && told.setAt > (word?.setAt ?? 0n)) {
      word = { ...idOf(own), status: told.status, setAt: told.setAt };
      this.#overrides.set(key, word);
      this.#options.onOverride?.();
    }
    if (word === undefined) return { ...own, override: undefined };
    const ownStatus = told?.ownStatus ?? own.status;
    return {
      ...own,
      status: word.status ?? ownStatus,
      override: { status: word.status, setAt: word.setAt, ownStatus },
    };
  }

  #store(instance: Omit<InstanceRecord, 'changedAt'>): InstanceRecord {
    const { env, appid, zone, hostname } = instance;
    const key = appKey(env, appid);
    const stamp = this.#stamps.next();
    let app = this.#apps.get(key);
    if (app === undefined) {
      app = new App(env, appid, stamp);
      app.schedule = this.#schedules.get(key);
      this.#apps.set(key, app);
    }
    const within = app.zones.getOrInsertComputed(zone, () => new AppZone(zone, stamp));
    // The names of app and zone are shared by all instances of them.
    const record = { ...instance, env: app.env, appid: app.appid, zone: within.zone, changedAt: stamp };
    if (!within.instances.has(hostname)) {
      this.#size += 1;
      this.guard.instanceAdded();
    }
    within.instances.set(record.hostname, record);
    this.#changed(app, within, stamp);
    return record;
  }

  #remove({ env, appid, zone, hostname }: InstanceId): void {
    const app = this.app(env, appid);
    const within = app?.zones.get(zone);
    if (app === undefined || within?.instances.delete(hostname) !== true) return;
    this.#size -= 1;
    if (within.instances.size === 0) app.zones.delete(zone);
    if (app.zones.size === 0) this.#apps.delete(appKey(env, appid));
    const stamp = this.#stamps.next();
    app.depart(zone, hostname, stamp);
    this.#changed(app, within, stamp);
  }

  #changed(app: App, zone: AppZone, stamp: bigint): void {
    app.change(stamp);
    app.revision += 1;
    zone.change(stamp);
    this.#options.onChange(app.env, app.appid, zone.zone);
  }

  #renewLease(held: InstanceRecord, idleMs: number): void {
    const renewedAtMs = this.#leaseFrom(held, idleMs);
    // Old news do not count: they would make the guard think that more instances are heard of than there are.
    if (idleMs > 0 && renewedAtMs === held.renewedAtMs) return;
    held.renewedAtMs = renewedAtMs;
    held.renewTimestamp = this.#stamps.next() - nanosOf(idleMs);
    const app = this.app(held.env, held.appid);
    if (app !== undefined) app.revision += 1;
    this.guard.instanceRenewed();
  }

  /** The start of a lease that was renewed `idleMs` ago, or of the held lease if that is later. */
  #leaseFrom(held: InstanceRecord | undefined, idleMs: number): number {
    return Math.max(this.#options.clock.monotonicMs() - idleMs, held?.renewedAtMs ?? Number.NEGATIVE_INFINITY);
  }

  #rememberCancel(id: InstanceId & Pick<CancelMark, 'region'>, cancelledAt: bigint): void {
    const key = instanceKey(id);
    const known = this.#cancels.get(key);
    if (known !== undefined && known.cancelledAt >= cancelledAt) return;
    const { env, appid, zone, hostname, region } = id;
    this.#cancels.delete(key);
    const seenAtMs = this.#options.clock.monotonicMs();
    this.#cancels.set(key, { env, appid, zone, hostname, region, cancelledAt, seenAtMs });
  }

  #forgetCancels(beforeMs: number): void {
    for (const [key, { seenAtMs }] of this.#cancels) {
      if (seenAtMs > beforeMs) return;
      this.#cancels.delete(key);
    }
  }
}

/**
 * The version of what a peer has told. A peer that lacks the newest override, as after a restart, has told other content than is stored here.
 * That content gets a later version, so that the peer takes it over at the next renewal.
 */
function versionWith(stored: Pick<Instance, 'override'>, told: Pick<Instance, 'override'>, version: bigint): bigint {
  return stored.override?.setAt === told.override?.setAt ? version : version + 1n;
}

/** The fields of a request that are stored. Strings are copied, since a substring keeps the whole request in memory. */
function contentOf(request: RegisterRequest) {
  return {
    env: request.env,
    appid: request.appid,
    zone: request.zone,
    hostname: copyOf(request.hostname),
    region: copyOf(request.region),
    addrs: request.addrs.map(copyOf),
    version: copyOf(request.version),
    metadata: request.metadata,
    status: request.status,
  };
}

function copyOf(text: string): string {
  return Buffer.from(text).toString();
}
