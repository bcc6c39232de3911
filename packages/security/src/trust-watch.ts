// TLS judges a certificate once, in the handshake. A connection may last for months, so it is retired when an authority that has vouched for
// its peer is withdrawn, or a certificate of the peer's chain expires. Whether the peer is still welcome is decided by its next handshake.
//
// After a rotation that is every old connection, since it was made with the former certificates. So a retired connection is not cut at once:
// its protocol hears of the retirement, and has a moment to finish its calls and to send the next ones over a new connection. A call may take
// longer than any moment, as on a stalled disk. So a protocol that can refuse all further calls keeps the connection for its answers.
import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { createSystemTimers, systemClock, type TimerHandle } from '@flotilla/runtime';
import { certificateTextsOf, issuerOf } from './pem-files.ts';

const graceMs = 2_000;
/** The answers on a retired connection get this long. A call that takes longer loses its connection. */
const answersMs = 60_000;
/** The wall clock may jump, so expiry is checked at least this often. */
const expiryLookMs = { least: 1_000, most: 60_000 };
/** The listeners of each connection, until it is retired. */
const retirements = new WeakMap<Socket, (() => void)[] | 'retired'>();

/** What takes the place of each connection's cut. */
const sealers = new WeakMap<Socket, () => void>();

/**
 * Calls `listener` when an encrypted connection is retired, which is destroyed two seconds later. Does nothing for other connections.
 * With `seal`, that is called then instead, and the connection gets a minute for its answers. It must begin no call after `seal`.
 */
export function onRetired(socket: Socket, listener: () => void, seal?: () => void): void {
  if (seal !== undefined) sealers.set(socket, seal);
  const listeners = retirements.get(socket) ?? [];
  if (listeners === 'retired') listener();
  else retirements.set(socket, [...listeners, listener]);
}

/** The connections whose peers have shown the same certificates. */
interface Peer {
  readonly certificate: X509Certificate;
  /** The trusted authorities on the way from the certificate to its root. */
  readonly authorities: readonly X509Certificate[];
  readonly validUntilMs: number;
  readonly sockets: Set<TLSSocket>;
}

/** Hears of each connection that is retired, and why. */
export type RetirementListener = (socket: TLSSocket, certificate: X509Certificate, reason: string) => void;

/** Retires the connections whose peers the present authorities no longer vouch for. */
export class TrustWatch {
  readonly #peers = new Map<string, Peer>();
  readonly #timers = createSystemTimers({ unref: true });
  readonly #listener: RetirementListener | undefined;
  #authorities: readonly X509Certificate[] = [];
  #look: { readonly atMs: number; readonly timer: TimerHandle } | undefined;

  /** `authorities` are in PEM form. */
  constructor(authorities: Buffer, listener?: RetirementListener) {
    this.#listener = listener;
    this.trust(authorities);
  }

  get isEmpty(): boolean {
    return this.#peers.size === 0;
  }

  /** Takes the authorities that hold from now on. */
  trust(authorities: Buffer): void {
    // Of two certificates of one authority, the later one counts.
    this.#authorities = readableIn(authorities).sort((one, other) => endOf(other) - endOf(one));
    this.#judge();
  }

  /** Follows a connection whose handshake has accepted the peer. */
  add(socket: TLSSocket): void {
    const chain = chainOf(socket);
    // Without authorities of its own, a process trusts those that Node comes with.
    if (chain.length === 0 || this.#authorities.length === 0) return;
    const name = chain.map(({ fingerprint256 }) => fingerprint256).join();
    const peer = this.#peers.getOrInsertComputed(name, () => peerOf(chain, this.#authorities));
    peer.sockets.add(socket);
    socket.once('close', () => {
      peer.sockets.delete(socket);
      if (peer.sockets.size === 0 && this.#peers.get(name) === peer) this.#peers.delete(name);
    });
    // The handshake may have begun before the authorities changed.
    if (peer.authorities.length === 0) this.#judge();
    else this.#lookBy(peer.validUntilMs);
  }

  #judge(): void {
    const isTrusted = (authority: X509Certificate) => this.#authorities.some(({ raw }) => raw.equals(authority.raw));
    for (const [name, peer] of this.#peers) {
      const isVouchedFor = peer.authorities.length > 0 && peer.authorities.every(isTrusted);
      if (isVouchedFor && systemClock.wallMs() < peer.validUntilMs) {
        this.#lookBy(peer.validUntilMs);
        continue;
      }
      this.#peers.delete(name);
      const reason = isVouchedFor ? 'has expired' : 'is of an authority that was withdrawn';
      for (const socket of peer.sockets)
        this.#retire(socket, peer, `the certificate that began the connection ${reason}`);
    }
  }

  #lookBy(wantedMs: number): void {
    const nowMs = systemClock.wallMs();
    const atMs = nowMs + Math.min(Math.max(wantedMs - nowMs, expiryLookMs.least), expiryLookMs.most);
    if (this.#look !== undefined && this.#look.atMs <= atMs) return;
    this.#look?.timer.cancel();
    const timer = this.#timers.after(atMs - nowMs, () => {
      this.#look = undefined;
      this.#judge();
    });
    this.#look = { atMs, timer };
  }

  #retire(socket: TLSSocket, { certificate }: Peer, reason: string): void {
    this.#listener?.(socket, certificate, reason);
    // With this code a program's client of grpc-js ends the calls as unavailable, and not as an internal error.
    const error = Object.assign(new Error(reason), { code: 'ETIMEDOUT' });
    const cut = (): void => void socket.on('error', () => {}).destroy(error);
    this.#timers.after(graceMs, () => {
      const seal = sealers.get(socket);
      if (seal === undefined || socket.destroyed) return cut();
      seal();
      this.#timers.after(answersMs, cut);
    });
    const listeners = retirements.get(socket) ?? [];
    retirements.set(socket, 'retired');
    if (listeners !== 'retired') for (const listener of listeners) listener();
  }
}

/** The peer's certificate, and those that claim to have issued it. */
function chainOf(socket: TLSSocket): DetailedPeerCertificate[] {
  const chain: DetailedPeerCertificate[] = [];
  let link: DetailedPeerCertificate | undefined = socket.getPeerCertificate(true);
  for (; link?.raw !== undefined && !chain.includes(link); link = link.issuerCertificate) chain.push(link);
  return chain;
}

/** A peer may send any certificate along, so the way to the root follows signatures. */
function peerOf(chain: readonly DetailedPeerCertificate[], trusted: readonly X509Certificate[]): Peer {
  const shown = chain.map(({ raw }) => new X509Certificate(raw));
  const pathToRoot: X509Certificate[] = [];
  for (
    let link = shown[0];
    link !== undefined && !pathToRoot.includes(link);
    link = issuerOf(link, [...trusted, ...shown])
  ) {
    pathToRoot.push(link);
  }
  return {
    certificate: shown[0] as X509Certificate,
    authorities: trusted.filter((authority) => pathToRoot.some(({ raw }) => raw.equals(authority.raw))),
    validUntilMs: Math.min(...pathToRoot.map(endOf)),
    sockets: new Set(),
  };
}

/** TLS passes over a damaged certificate among the authorities. */
function readableIn(authorities: Buffer): X509Certificate[] {
  return certificateTextsOf(authorities).flatMap((text) => {
    try {
      return new X509Certificate(text);
    } catch {
      return [];
    }
  });
}

function endOf({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}
