import { stringify } from 'node:querystring';
import { ClosedError, ConnectionError, type InstanceFeeds } from '@flotilla/coordination/directory';
import type { Runtime } from '@flotilla/runtime';
import { discoveryAppid, type Instance, instanceStatus } from '../instance.ts';
import type { PeerCall, PeerNetwork } from '../peer/peer-network.ts';
import { instanceOf, isObject, type ReadAnswer, readAnswer, timestampOf } from '../wire/read-answer.ts';
import { resultCode } from '../wire/result-code.ts';
import { AppFeed } from './app-feed.ts';
import type { NodeChoice } from './node-choice.ts';
import type { ZoneSchedule } from './zone-weights.ts';

/** The dependencies of {@link AppFeeds}. */
export interface AppFeedsOptions {
  readonly env: string;
  readonly zone: string;
  readonly hostname: string;
  readonly nodes: NodeChoice;
  readonly network: PeerNetwork;
  readonly runtime: Runtime;
}

/** The timeout of a poll: longer than nodes hold one. */
const pollTimeoutMs = 40_000;
/** The timeout of a fetch, which nodes answer at once. */
const fetchTimeoutMs = 3_000;
/** The most apps whose last lists are kept while nobody follows them. */
const maxIdleFeeds = 1_000;
/** The pause after an error, before the next node is asked. */
const pauseMs = 1_000;
/** A client moves to another node so often, so that load spreads again after a node was away. */
const stayMs = 1_800_000;

/**
 * Follows all apps in use with a single poll. The same poll follows the registry's own nodes, from which the next node to ask is chosen.
 */
export class AppFeeds implements InstanceFeeds {
  readonly #options: AppFeedsOptions;
  readonly #feeds = new Map<string, AppFeed>();
  /** Feeds without users, the least recently used first. */
  readonly #idle = new Map<string, AppFeed>();
  readonly #nodesFeed: AppFeed;
  /** Ends the poll that is under way, so that another one begins with the present apps. */
  #round: AbortController | undefined;
  /**
   * Whether the next request fetches all lists instead of polling. A node holds a poll for an app that is missing or unchanged, so only a
   * fetch shows at once that a new app does not exist, or that a node answers again.
   */
  #mustFetch = true;
  #isRunning = false;
  #isClosed = false;
  #lastNode = '';
  #sinceMs = 0;

  constructor(options: AppFeedsOptions) {
    this.#options = options;
    this.#nodesFeed = new AppFeed(discoveryAppid, options.runtime.clock);
  }

  use(name: string): { readonly feed: AppFeed; release(): void } {
    if (this.#isClosed) throw new ClosedError('the discovery client is closed');
    let feed = this.#feeds.get(name);
    if (feed === undefined) {
      feed = this.#idle.get(name) ?? new AppFeed(name, this.#options.runtime.clock);
      this.#idle.delete(name);
      this.#feeds.set(name, feed);
      this.#mustFetch = true;
      this.#round?.abort();
    }
    feed.users += 1;
    if (!this.#isRunning) void this.#run();
    return { feed, release: this.#releaseOnce(feed) };
  }

  /** How callers of the own zone are to spread over zones, if an operator says so. */
  scheduleOf(name: string): ZoneSchedule | undefined {
    return this.#feeds.get(name)?.schedule;
  }

  /** Resolves when there is a list, however old; rejects when the attempt that is under way, or the next one, fails. */
  async load(feed: AppFeed, signal: AbortSignal | undefined): Promise<void> {
    while (!feed.hasList) {
      if (signal?.aborted === true) throw signal.reason;
      if (feed.fatal !== undefined) throw feed.fatal;
      if (feed.lastFailure !== undefined) throw feed.lastFailure;
      await new Promise<void>((resolve) => {
        const goOn = (): void => {
          unsubscribe();
          signal?.removeEventListener('abort', goOn);
          resolve();
        };
        const unsubscribe = feed.subscribe(goOn);
        signal?.addEventListener('abort', goOn, { once: true });
      });
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#round?.abort();
    for (const feed of this.#feeds.values()) feed.end(new ClosedError('the discovery client is closed'));
    this.#feeds.clear();
    this.#idle.clear();
  }

  #releaseOnce(feed: AppFeed): () => void {
    let isReleased = false;
    return () => {
      if (isReleased) return;
      isReleased = true;
      feed.users -= 1;
      // The poll that is under way still asks for it, which does no harm.
      if (feed.users === 0 && this.#feeds.get(feed.name) === feed) this.#setAside(feed);
      if (this.#feeds.size === 0) this.#round?.abort();
    };
  }

  #setAside(feed: AppFeed): void {
    this.#feeds.delete(feed.name);
    feed.setAside();
    this.#idle.set(feed.name, feed);
    const [oldest = ''] = this.#idle.keys();
    if (this.#idle.size > maxIdleFeeds) this.#idle.delete(oldest);
  }

  async #run(): Promise<void> {
    const { nodes, runtime } = this.#options;
    this.#isRunning = true;
    let failures = 0;
    while (this.#feeds.size > 0) {
      this.#round = new AbortController();
      const { signal } = this.#round;
      if (runtime.clock.monotonicMs() - this.#sinceMs > stayMs) nodes.leave(this.#lastNode);
      const address = nodes.current;
      try {
        await this.#poll(address, signal);
        failures = 0;
      } catch (cause) {
        if (signal.aborted) continue;
        nodes.leave(address);
        this.#mustFetch = true;
        failures += 1;
        if (failures < nodes.size) continue;
        const failure = new ConnectionError(`no node of the registry answers; ${address} was the last asked`, {
          cause,
        });
        for (const feed of this.#feeds.values()) feed.doubt(failure);
        await runtime.timers.sleep(pauseMs, signal).catch(() => undefined);
      }
    }
    this.#isRunning = false;
  }

  async #poll(address: string, signal: AbortSignal): Promise<void> {
    const { network, runtime } = this.#options;
    const feeds = [this.#nodesFeed, ...[...this.#feeds.values()].filter(({ name }) => name !== discoveryAppid)];
    if (address !== this.#lastNode) {
      // Timestamps of two nodes cannot be compared.
      for (const feed of feeds) feed.known = 0n;
      this.#lastNode = address;
      this.#sinceMs = runtime.clock.monotonicMs();
    }
    const isFetch = this.#mustFetch;
    const answer = await network.call(address, { ...this.#callFor(feeds, isFetch), signal });
    // An app that was added meanwhile is not part of this answer.
    signal.throwIfAborted();
    const read = answer.status === 200 ? readAnswer(answer.text) : undefined;
    if (read?.code !== resultCode.done && read?.code !== resultCode.notModified) {
      throw new Error(`${address} answered ${answer.status} ${read?.message ?? answer.text.slice(0, 100)}`);
    }
    this.#mustFetch = false;
    for (const feed of [this.#nodesFeed, ...this.#feeds.values()]) takeAnswer(feed, read, this.#options.zone, isFetch);
    // Polls are not ended by an app that vanished between two of them; an answer that comes at once names it.
    if (read.code === resultCode.notModified) this.#nodesFeed.known = 0n;
    const near = this.#nodesFeed.instances.filter(({ zone }) => zone === this.#options.zone);
    this.#options.nodes.learn(
      near.flatMap(({ addrs }) => addrs.flatMap((addr) => /^http:\/\/([^/]+)/.exec(addr)?.[1] ?? [])),
    );
  }

  #callFor(feeds: readonly AppFeed[], isFetch: boolean): PeerCall {
    const { env, hostname } = this.#options;
    const appid = feeds.map(({ name }) => name);
    if (isFetch)
      return { name: `fetchs?${stringify({ env, appid, status: instanceStatus.ready })}`, timeoutMs: fetchTimeoutMs };
    const query = new URLSearchParams(stringify({ env, hostname, appid, delta: true }));
    for (const { known } of feeds) query.append('latest_timestamp', String(known));
    return { name: `polls?${query}`, timeoutMs: pollTimeoutMs };
  }
}

function takeAnswer(feed: AppFeed, { data, error }: ReadAnswer, zone: string, isFetch: boolean): void {
  const list = isObject(data) && Object.hasOwn(data, feed.name) ? data[feed.name] : undefined;
  const missing = isObject(error) && Array.isArray(error['-404']) ? error['-404'] : [];
  if (isObject(list)) {
    feed.schedule = scheduleOf(list['scheduler'], zone);
    feed.take(
      list['delta'] === true ? merged(feed.source, list) : instancesOf(list),
      timestampOf(list['latest_timestamp']),
    );
  } else if (isFetch || missing.includes(feed.name)) feed.take([], 0n);
  else feed.confirm();
}

function instancesOf(list: Record<string, unknown>): Instance[] {
  const zones = isObject(list['instances']) ? Object.values(list['instances']) : [];
  return zones.flatMap((each) => (Array.isArray(each) ? each : []).flatMap((instance) => instanceOf(instance) ?? []));
}

/** Applies a delta to a list: instances that were added or changed, and instances that were removed. */
function merged(known: readonly Instance[], list: Record<string, unknown>): Instance[] {
  const removed = Array.isArray(list['removed']) ? list['removed'].filter(isObject) : [];
  const changed = instancesOf(list);
  const replaced = new Set([...removed, ...changed].map(({ zone, hostname }) => JSON.stringify([zone, hostname])));
  return [...known.filter(({ zone, hostname }) => !replaced.has(JSON.stringify([zone, hostname]))), ...changed];
}

/** The zone weights for callers in `zone`, from an operator's schedule: `{"clients":{"zone1":{"zones":{"zone2":{"weight":1}}}}}`. */
function scheduleOf(scheduler: unknown, zone: string): ZoneSchedule | undefined {
  const clients = memberOf(scheduler, 'clients');
  const zones = memberOf(memberOf(clients, zone), 'zones');
  if (!isObject(zones)) return undefined;
  return Object.fromEntries(
    Object.entries(zones).map(([name, entry]) => [name, Number(memberOf(entry, 'weight')) || 0]),
  );
}

function memberOf(value: unknown, name: string): unknown {
  return isObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}
