import { type AskConnection, backoffMs, directRoute, type LinkSocket, type Route } from '@flotilla/runtime';
import { LingeringRoute } from './lingering-route.ts';
import { linkTiming } from './link-timing.ts';
import { LinkTraffic } from './link-traffic.ts';
import type { OpenProbe } from './probe.ts';
import { RollCall } from './roll-call.ts';
import { RouteSearch, viaOf } from './route-search.ts';
import { TimedProbe } from './timed-probe.ts';

/** The dependencies of a link. */
export interface WatchedLinkOptions {
  readonly address: string;
  readonly openProbe: OpenProbe;
  /** The nodes to ask for relaying, the most promising first. */
  readonly relays: () => readonly string[];
  /** Called when the route has changed, before the former route's connections are destroyed. */
  readonly onChange: (route: Route) => void;
}

const { tickMs, roundTrips } = linkTiming;
const noRoute: Route = Object.freeze({ type: 'none' });

/**
 * Chooses the route to one address.
 *
 * Giving up a connection leaves its writes with an unknown outcome. So a link changes its route only on evidence that this helps: another route
 * answers while the present one does not, or other nodes answer while the address has long been silent. A process that hears nobody waits.
 */
export class WatchedLink {
  readonly #options: WatchedLinkOptions;
  readonly #rollCall = new RollCall(() => this.#options.openProbe(this.#options.address, viaOf(this.#route), () => {}));
  #route = directRoute;
  #traffic = new LinkTraffic();
  /** The probe of the present route. */
  #probe: TimedProbe | undefined;
  /** Probes that have failed in a row. */
  #failures = 0;
  /** The search for another route while the present one is in doubt, or there is none. */
  #search: RouteSearch | undefined;
  /** The search for the direct route while a relay works. */
  #return: RouteSearch | undefined;
  /** The trial whose answer has made a failed route be tried once more. */
  #confirmedFor: TimedProbe | undefined;
  #lingering: LingeringRoute | undefined;
  #examinations: (() => void)[] = [];
  #roundTripsMs: readonly number[] = [];
  /** The second longest of the recent round trips. The longest may span an outage, which says nothing of the machines' pace. */
  #slowMs = 0;
  #unusedMs = 0;

  constructor(options: WatchedLinkOptions) {
    this.#options = options;
  }

  get route(): Route {
    return this.#route;
  }

  get isUnused(): boolean {
    return this.#unusedMs >= linkTiming.unusedMs && this.#traffic.isEmpty;
  }

  /** Whether the address answers directly, as far as is known. */
  get isSound(): boolean {
    return this.#route.type === 'direct' && this.#search === undefined;
  }

  /** Notes that a connection is about to be made or used. */
  use(): Route {
    this.#unusedMs = 0;
    if (this.#traffic.isEmpty) this.#traffic.unansweredMs ??= 0;
    return this.#route;
  }

  track(route: Route, socket: LinkSocket, ask?: AskConnection): void {
    if (ask !== undefined) this.#rollCall.add(socket, ask);
    if (route === this.#route) this.#traffic.add(socket);
    else socket.destroy();
  }

  whenSure(): Promise<unknown> | undefined {
    return this.#rollCall.end;
  }

  /** The process has stood still. The probe may have been dropped with the connections, and its silence would be blamed on the route. */
  wake(): void {
    this.#rollCall.begin();
    if (this.#probe === undefined || this.#probe.answers === 0) return;
    this.#probe.close();
    this.#endSearches();
    this.#probe = this.#open(this.#route);
  }

  examine(): Promise<void> {
    const examined = new Promise<void>((resolve) => this.#examinations.push(resolve));
    const probe = this.#probe;
    if (this.#route.type !== 'none' && (probe === undefined || probe.state === 'answered')) this.#ping();
    this.#decide();
    return examined;
  }

  tick(): void {
    this.#rollCall.tick();
    this.#traffic.tick();
    this.#unusedMs = this.#traffic.isEmpty ? this.#unusedMs + tickMs : 0;
    if (this.#probe !== undefined) this.#probe.ageMs += tickMs;
    this.#search?.tick();
    this.#return?.tick();
    if (this.#lingering?.tick(2 * this.#doubtMs) === false) this.#endLingering();
    if (this.#route.type !== 'none' && this.#isPingDue()) this.#ping();
    this.#decide();
  }

  close(): void {
    this.#rollCall.close();
    this.#probe?.close();
    this.#endSearches();
    this.#endLingering();
    this.#endExaminations();
  }

  #isPingDue(): boolean {
    const isUnanswered = (this.#traffic.unansweredMs ?? 0) >= linkTiming.unansweredMs;
    const probe = this.#probe;
    // A program that ends soon opens no probe.
    if (probe === undefined) return isUnanswered || this.#traffic.unheardMs >= linkTiming.pingIntervalMs;
    switch (probe.state) {
      case 'waiting':
        return false;
      case 'answered':
        return isUnanswered || probe.ageMs >= linkTiming.pingIntervalMs;
      case 'foreign':
        return probe.ageMs >= linkTiming.unusedMs;
      case 'failed':
        return probe.ageMs >= backoffMs(this.#failures, linkTiming.search);
    }
  }

  /** Asks the present route for a sign, unless there is no other node that could help or vouch. */
  #ping(): void {
    if (this.#probe?.state === 'answered') this.#probe.ping();
    else if (this.#route.type === 'relayed' || this.#options.relays().length > 0) this.#probe = this.#open(this.#route);
  }

  #open(route: Route): TimedProbe {
    const { address, openProbe } = this.#options;
    return new TimedProbe(openProbe, address, route, (probe) => {
      if (probe === this.#probe) this.#hear(probe);
      this.#decide();
    });
  }

  #hear({ roundTripMs, state }: TimedProbe): void {
    if (state === 'failed') {
      this.#failures += 1;
      return;
    }
    this.#failures = 0;
    this.#traffic.unansweredMs = undefined;
    this.#roundTripsMs = [roundTripMs, ...this.#roundTripsMs].slice(0, linkTiming.recentRoundTrips);
    this.#slowMs = this.#roundTripsMs.toSorted((one, other) => other - one)[1] ?? 0;
    this.#search?.close();
    this.#search = undefined;
  }

  #decide(): void {
    const probe = this.#probe;
    if (this.#route.type === 'none') this.#awaitAnyRoute();
    else if (probe !== undefined && this.#isInDoubt(probe)) this.#lookForOtherRoute(probe);
    else if (this.#route.type === 'relayed') this.#lookForDirectRoute();
    const isOpen = this.#probe?.state === 'waiting' || this.#search?.isWaiting === true;
    if (this.#route.type === 'none' || !isOpen) this.#endExaminations();
  }

  get #doubtMs(): number {
    return linkTiming.doubtMs + roundTrips.doubt * this.#slowMs;
  }

  /**
   * Traffic outweighs a probe that cannot connect, as to a server that is short of descriptors. It does not outweigh an unanswered ping: a
   * server that receives nothing may still send.
   */
  #isInDoubt({ ageMs, answers, state }: TimedProbe): boolean {
    const isLate = state === 'waiting' && ageMs >= this.#doubtMs;
    if (isLate && answers > 0) return true;
    const isHeard = !this.#traffic.isEmpty && this.#traffic.unheardMs < this.#doubtMs;
    return !isHeard && (isLate || state === 'failed');
  }

  #lookForOtherRoute(probe: TimedProbe): void {
    this.#search ??= new RouteSearch((route) => this.#open(route));
    const search = this.#search;
    const { found } = search;
    if (found === undefined) {
      search.tryWhenDue(() => this.#otherRoutes());
      const silenceMs = linkTiming.silenceMs + roundTrips.silence * this.#slowMs;
      const isSilent = probe.state === 'waiting' && probe.ageMs >= silenceMs;
      if (isSilent && search.hasHeardRelay) this.#giveUp(probe, search);
    } else if (probe.state === 'waiting') {
      if (found.ageMs >= linkTiming.graceMs + roundTrips.grace * this.#slowMs) this.#take(found);
    } else if (this.#confirmedFor === found) this.#take(found);
    else {
      // The address may have begun to listen between the two probes.
      this.#confirmedFor = found;
      this.#ping();
    }
  }

  #awaitAnyRoute(): void {
    this.#search ??= new RouteSearch((route) => this.#open(route));
    const search = this.#search;
    const { direct, found } = search;
    if (found !== undefined && (found.route.type === 'direct' || found.ageMs >= linkTiming.graceMs)) {
      this.#take(found);
    } else if (direct !== undefined && direct.state !== 'waiting') {
      // Connections that are refused fail at once by themselves.
      this.#take(direct);
    } else {
      search.tryDirectWhenDue();
      search.tryWhenDue(() => this.#otherRoutes().filter(({ type }) => type === 'relayed'));
    }
  }

  #lookForDirectRoute(): void {
    this.#return ??= new RouteSearch((route) => this.#open(route));
    const trial = this.#return.found ?? this.#return.direct;
    if (trial === undefined || trial.answers === 0 || trial.state === 'failed') {
      this.#return.tryWhenDue(() => [directRoute]);
    } else if (trial.state !== 'answered') {
      if (trial.ageMs >= this.#doubtMs) this.#return.drop(trial);
    } else if (trial.answers >= linkTiming.answersToReturn) this.#returnBy(trial);
    else if (trial.ageMs >= linkTiming.pingIntervalMs) trial.ping();
  }

  /** The present relay is asked anew too: it may be the only node that can vouch for the network. */
  #otherRoutes(): Route[] {
    const relayed = this.#options.relays().map((via): Route => ({ type: 'relayed', via }));
    return this.#route.type === 'direct' ? relayed : [directRoute, ...relayed];
  }

  /** Goes on without a route. The probe and the trials go on too: a slow address may still answer one of them. */
  #giveUp(probe: TimedProbe, search: RouteSearch): void {
    search.adopt(probe);
    this.#probe = undefined;
    this.#return?.close();
    this.#return = undefined;
    this.#change(noRoute);
  }

  #returnBy(trial: TimedProbe): void {
    const lingering = new LingeringRoute(this.#traffic, this.#probe as TimedProbe);
    this.#traffic = new LinkTraffic();
    this.#probe = undefined;
    this.#take(trial);
    this.#lingering = lingering;
  }

  #take(trial: TimedProbe): void {
    this.#probe?.close();
    this.#endSearches(trial);
    this.#probe = trial;
    this.#failures = Number(trial.state === 'failed');
    this.#change(trial.route);
  }

  #change(route: Route): void {
    const former = this.#traffic;
    this.#route = route;
    this.#traffic = new LinkTraffic();
    this.#options.onChange(route);
    former.cut(`${this.#options.address} has stopped answering`);
    this.#endLingering();
    this.#endExaminations();
  }

  #endLingering(): void {
    this.#lingering?.end();
    this.#lingering = undefined;
  }

  #endSearches(kept?: TimedProbe): void {
    this.#search?.close(kept);
    this.#return?.close(kept);
    this.#search = undefined;
    this.#return = undefined;
  }

  #endExaminations(): void {
    for (const resolve of this.#examinations.splice(0)) resolve();
  }
}
