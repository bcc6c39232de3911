import {
  type AskConnection,
  createElapsedClock,
  createSystemRuntime,
  type DownLink,
  directRoute,
  isDialable,
  type LinkSocket,
  type Links,
  type Route,
  type Runtime,
  systemClock,
  type TimerHandle,
  type Timers,
} from '@flotilla/runtime';
import { linkTiming } from './link-timing.ts';
import { type OpenProbe, SocketProbe } from './probe.ts';
import { viaOf } from './route-search.ts';
import { WatchedLink } from './watched-link.ts';

/** The dependencies of a `LinkWatcher`. */
export interface LinkWatcherOptions {
  /** The addresses of the cluster's other nodes, as far as they are known now. Addresses in use are added to these. */
  readonly relays: () => Iterable<string>;
  /** The address of this process, if it is a server. It can neither relay for itself nor vouch for the network. */
  readonly ownAddress?: (() => string | undefined) | undefined;
  readonly runtime: Pick<Runtime, 'certificates' | 'logger' | 'random'> & Partial<Pick<Runtime, 'clock'>>;
  /** Defaults to timers that do not keep the process alive, and that fake timers do not stop. */
  readonly timers?: Timers | undefined;
  /** Defaults to probes over real connections. */
  readonly openProbe?: OpenProbe | undefined;
}

/** The most nodes that are asked at once to relay to one address. */
const mostRelays = 4;

/** Watches the links that a process uses, and leads their connections through another node while the direct route is silent. */
export class LinkWatcher implements Links {
  readonly #options: LinkWatcherOptions;
  readonly #links = new Map<string, WatchedLink>();
  readonly #listeners = new Map<string, Set<() => void>>();
  /** On some hosts only the wall clock runs during a freeze. */
  readonly #nowMs: () => number;
  #awakeAtMs = 0;
  #ticks: TimerHandle | undefined;
  #isClosed = false;

  constructor(options: LinkWatcherOptions) {
    this.#options = options;
    this.#nowMs = createElapsedClock(options.runtime.clock ?? systemClock);
  }

  get down(): readonly DownLink[] {
    const down = [...this.#links].filter(([, { route }]) => route.type !== 'direct');
    return down.map(([address, { route }]) => ({ address, via: viaOf(route) }));
  }

  routeTo(address: string): Route {
    return this.#linkTo(address)?.use() ?? directRoute;
  }

  track(address: string, route: Route, socket: LinkSocket, ask?: AskConnection): void {
    this.#noticePause();
    this.#linkTo(address)?.track(route, socket, ask);
  }

  whenSure(address: string): Promise<unknown> | undefined {
    // The first call after a thaw may come before the first tick.
    this.#noticePause();
    return this.#links.get(address)?.whenSure();
  }

  follow(address: string, listener: () => void): () => void {
    const listeners = this.#listeners.get(address) ?? new Set();
    this.#listeners.set(address, listeners.add(listener));
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(address);
    };
  }

  async examine(address: string): Promise<void> {
    const link = this.#linkTo(address);
    await link?.examine();
    if (link !== undefined && this.#isClosed) throw new Error('the client was closed');
  }

  /** Ends the probes. The connections are their owners' to end, and new ones are direct. */
  close(): void {
    this.#isClosed = true;
    for (const address of this.#links.keys()) this.#forget(address);
  }

  #linkTo(address: string): WatchedLink | undefined {
    const known = this.#links.get(address);
    if (known !== undefined || this.#isClosed || !isDialable(address)) return known;
    this.#noticePause();
    const {
      openProbe,
      runtime,
      timers = createSystemRuntime({ logger: runtime.logger, unref: true }).timers,
    } = this.#options;
    const link = new WatchedLink({
      address,
      openProbe: openProbe ?? ((to, via, onChange) => new SocketProbe(to, via, runtime, onChange)),
      relays: () => this.#relaysTo(address),
      onChange: (route) => {
        this.#log(address, route);
        this.#tell(address);
      },
    });
    this.#links.set(address, link);
    this.#ticks ??= timers.every(linkTiming.tickMs, () => this.#tick());
    return link;
  }

  #noticePause(): void {
    const beforeMs = this.#awakeAtMs;
    this.#awakeAtMs = this.#nowMs();
    if (this.#awakeAtMs - beforeMs >= linkTiming.pauseMs) for (const link of this.#links.values()) link.wake();
  }

  #tick(): void {
    this.#noticePause();
    for (const [address, link] of this.#links) {
      link.tick();
      if (!link.isUnused) continue;
      this.#forget(address);
      if (link.route.type !== 'direct') this.#tell(address);
    }
  }

  #forget(address: string): void {
    this.#links.get(address)?.close();
    this.#links.delete(address);
    if (this.#links.size > 0) return;
    this.#ticks?.cancel();
    this.#ticks = undefined;
  }

  /** Nodes whose own link is down come last. Chance orders the others, which spreads the load and lets each round ask other nodes. */
  #relaysTo(address: string): string[] {
    const { ownAddress, relays, runtime } = this.#options;
    const isOther = (via: string): boolean => via !== address && via !== ownAddress?.() && isDialable(via);
    const others = [...new Set([...relays(), ...this.#links.keys()])].filter(isOther);
    const ranked = others.map((via) => {
      return { via, rank: Number(this.#links.get(via)?.isSound === false) + runtime.random.fraction() };
    });
    ranked.sort((one, other) => one.rank - other.rank);
    return ranked.slice(0, mostRelays).map(({ via }) => via);
  }

  #tell(address: string): void {
    for (const listener of [...(this.#listeners.get(address) ?? [])]) listener();
  }

  #log(address: string, route: Route): void {
    const { logger } = this.#options.runtime;
    if (route.type === 'relayed')
      logger.warn('an address does not answer directly, and is reached through another node', {
        address,
        via: route.via,
      });
    else if (route.type === 'none')
      logger.warn('an address answers neither directly nor through another node', { address });
    else logger.info('an address is connected to directly again', { address });
  }
}
