import { backoffMs, directRoute, type Route } from '@flotilla/runtime';
import { handshakeMs } from '@flotilla/security';
import { linkTiming } from './link-timing.ts';
import type { TimedProbe } from './timed-probe.ts';

/** Probes of the routes that a link does not use now. They are opened in rounds, with growing pauses. */
export class RouteSearch {
  readonly #open: (route: Route) => TimedProbe;
  #trials: TimedProbe[] = [];
  #rounds = 0;
  #pauseMs = 0;

  constructor(open: (route: Route) => TimedProbe) {
    this.#open = open;
  }

  /** A route that has answered; the direct one before others. */
  get found(): TimedProbe | undefined {
    const answered = this.#trials.filter(({ state }) => state === 'answered');
    return answered.find(({ route }) => route.type === 'direct') ?? answered[0];
  }

  /** The latest trial of the direct route. */
  get direct(): TimedProbe | undefined {
    return this.#trials.findLast(({ route }) => route.type === 'direct');
  }

  get isWaiting(): boolean {
    return this.#trials.some(({ state }) => state === 'waiting');
  }

  get hasHeardRelay(): boolean {
    return this.#trials.some(({ hasHeardRelay }) => hasHeardRelay);
  }

  /** Tries the routes, unless the pause after the last round still lasts. */
  tryWhenDue(routes: () => readonly Route[]): void {
    if (this.#pauseMs > 0) return;
    this.#rounds += 1;
    this.#pauseMs = backoffMs(this.#rounds, linkTiming.search);
    // A relay that has not answered yet is not asked twice.
    const isAsked = (route: Route): boolean =>
      this.#trials.some((trial) => trial.state === 'waiting' && viaOf(trial.route) === viaOf(route));
    for (const route of routes()) if (route.type === 'direct' || !isAsked(route)) this.#trials.push(this.#open(route));
  }

  /** Tries the direct route, unless its latest trial is too young. */
  tryDirectWhenDue(): void {
    const pauseMs = backoffMs(1 + this.#queued, linkTiming.silentRetry);
    if ((this.direct?.ageMs ?? pauseMs) >= pauseMs) this.#trials.push(this.#open(directRoute));
  }

  /** Takes over a probe that is older than all trials, and so is the first that a slow address answers. */
  adopt(probe: TimedProbe): void {
    this.#trials.unshift(probe);
  }

  get #queued(): number {
    return this.#trials.filter(({ isQueued }) => isQueued).length;
  }

  tick(): void {
    this.#pauseMs -= linkTiming.tickMs;
    for (const trial of this.#trials) trial.ageMs += linkTiming.tickMs;
    const isOver = ({ ageMs, isQueued }: TimedProbe): boolean => ageMs >= (isQueued ? handshakeMs : linkTiming.trialMs);
    for (const trial of this.#trials.filter(isOver)) this.drop(trial);
  }

  drop(trial: TimedProbe): void {
    trial.close();
    this.#trials = this.#trials.filter((other) => other !== trial);
  }

  /** Closes all trials but `kept`. */
  close(kept?: TimedProbe): void {
    for (const trial of this.#trials.splice(0)) if (trial !== kept) trial.close();
  }
}

/** The node that a route leads through. */
export function viaOf(route: Route): string | undefined {
  return route.type === 'relayed' ? route.via : undefined;
}
