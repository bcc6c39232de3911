import type { Socket } from 'node:net';
import {
  type AccessList,
  type Audit,
  type Demand,
  describeIdentity,
  hashOfDemand,
  type Identity,
} from '@flotilla/security';
import type { FastifyRequest } from 'fastify';
import { seesKey } from './key-demand.ts';

/** The identities and permissions of HTTP clients. Without certificates no client is identified, and all may see everything. */
export class Visitors {
  readonly #access: AccessList;
  readonly #audit: Audit;
  readonly #identities = new WeakMap<Socket, Identity>();

  constructor(access: AccessList, audit: Audit) {
    this.#access = access;
    this.#audit = audit;
  }

  /** Records the identity of a connection's client. */
  admit(socket: Socket, identity: Identity | undefined): void {
    if (identity !== undefined) this.#identities.set(socket, identity);
  }

  /** Checks that a request's sender has the permission `demand`. Returns the reason for a refusal, which is logged. */
  readonly refusalOf = (request: FastifyRequest, demand: Demand): string | undefined => {
    const identity = this.#identities.get(request.raw.socket);
    const refusal = identity === undefined ? undefined : this.#access.refusalOf(identity, demand);
    if (refusal === undefined) return undefined;
    const details = { call: `${request.method} ${request.routeOptions.url ?? ''}`, ...hashOfDemand(demand) };
    this.#audit.note('refusal', describeIdentity(identity), details);
    return refusal.reason;
  };

  /** Whether a request's sender has a permission. Nothing is logged: this decides what an answer leaves out. */
  readonly allows = (request: FastifyRequest, demand: Demand): boolean => {
    const identity = this.#identities.get(request.raw.socket);
    return identity === undefined || this.#access.refusalOf(identity, demand) === undefined;
  };

  /** Whether the sender of a request may see a key of the cluster. */
  mayRead(request: FastifyRequest, key: Uint8Array): boolean {
    const demand = seesKey(key);
    return demand === undefined || this.allows(request, demand);
  }
}
