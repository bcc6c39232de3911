import type { AskConnection, LinkSocket } from '@flotilla/runtime';
import { linkTiming } from './link-timing.ts';
import { cutSockets } from './link-traffic.ts';
import type { Probe } from './probe.ts';

interface Answer {
  readonly promise: Promise<void>;
  readonly resolve: () => void;
}

interface Member {
  /** The TCP connection, and then its TLS session. */
  readonly sockets: [LinkSocket, ...LinkSocket[]];
  /** The answers that are awaited. Only the first has been asked for. */
  readonly awaited: Answer[];
  bytesRead: number;
  /** The round trips of the probe since anything was read. */
  missed: number;
}

const timing = linkTiming.rollCall;

/**
 * Asks each connection to one address for a sign after a pause of this process, in which a NAT or a firewall may have forgotten it.
 *
 * A thread that was only blocked has calls under way, so time alone cuts nothing. A connection is cut when it stays silent while a new one
 * makes several round trips, which take as long as the node is distant or busy.
 */
export class RollCall {
  readonly #openProbe: () => Probe;
  readonly #members = new Map<AskConnection, Member>();
  #probe: Probe | undefined;
  #ageMs = 0;
  /** Whether anything suggests that the connections have lasted. */
  #isPatient = false;
  #end: Promise<unknown> | undefined;

  constructor(openProbe: () => Probe) {
    this.#openProbe = openProbe;
  }

  /** Resolves when each connection has answered or ended; `undefined` if none is in doubt. A later pause does not put it off. */
  get end(): Promise<unknown> | undefined {
    return this.#end;
  }

  add(socket: LinkSocket, ask: AskConnection): void {
    const known = this.#members.get(ask);
    if (known === undefined) this.#members.set(ask, { sockets: [socket], awaited: [], bytesRead: 0, missed: 0 });
    else known.sockets.push(socket);
  }

  begin(): void {
    this.#closeProbe();
    this.#ageMs = 0;
    this.#isPatient = false;
    const answers = [...this.#members].map(([ask, member]) => {
      const { awaited, sockets } = member;
      member.bytesRead = sockets[0].bytesRead;
      member.missed = 0;
      this.#isPatient ||= sockets.some(({ writableLength = 0 }) => writableLength > 0);
      // The answer to a question from before the pause may be as old, so a second one follows it.
      if (awaited.length < 2 && awaited.push(awaitAnswer()) === 1) void this.#ask(ask, member);
      return awaited.at(-1)?.promise;
    });
    const end = Promise.all(answers).then(() => {
      if (this.#end !== end) return;
      this.#end = undefined;
      this.#closeProbe();
    });
    this.#end = end;
  }

  tick(): void {
    this.#ageMs += linkTiming.tickMs;
    const hasMadeTrip = this.#end !== undefined && this.#goOnProbing();
    for (const [ask, member] of this.#members) {
      const { awaited, sockets } = member;
      // The owner of a connection that was cut has heard of it by the next tick.
      if (isOver(member)) this.#members.delete(ask);
      if (isOver(member) || this.#ageMs >= timing.longestMs) release(member);
      if (awaited.length === 0) continue;
      const { bytesRead } = sockets[0];
      const isHeard = bytesRead > member.bytesRead;
      this.#isPatient ||= isHeard;
      member.bytesRead = bytesRead;
      member.missed = isHeard ? 0 : member.missed + Number(hasMadeTrip);
      if (member.missed >= (this.#isPatient ? timing.patientTrips : timing.trips)) cut(member);
    }
  }

  /** Cuts the connections that are in doubt, since their questions would keep the process alive. */
  close(): void {
    for (const member of this.#members.values()) {
      if (member.awaited.length > 0) cut(member);
      release(member);
    }
  }

  async #ask(ask: AskConnection, member: Member): Promise<void> {
    while (member.awaited.length > 0 && !isOver(member)) {
      const [answer] = member.awaited;
      const isAnswered = await ask();
      if (isOver(member) || member.awaited[0] !== answer) return;
      this.#isPatient ||= isAnswered;
      member.awaited.shift()?.resolve();
    }
  }

  /** Returns whether the probe has made a round trip. A refusal is one too, as is the answer of a server that takes no pings. */
  #goOnProbing(): boolean {
    const probe = this.#probe;
    if (probe?.state === 'waiting') return false;
    if (probe?.state === 'answered') probe.ping();
    else this.#probe = this.#openProbe();
    return probe !== undefined;
  }

  #closeProbe(): void {
    this.#probe?.close();
    this.#probe = undefined;
  }
}

function awaitAnswer(): Answer {
  const { promise, resolve } = Promise.withResolvers<void>();
  return { promise, resolve };
}

function isOver({ sockets }: Member): boolean {
  return sockets.some(({ destroyed }) => destroyed);
}

function cut({ sockets }: Member): void {
  cutSockets(sockets, 'the connection was lost while this process stood still');
}

function release({ awaited }: Member): void {
  for (const { resolve } of awaited.splice(0)) resolve();
}
