import { types } from 'node:util';
import { RequestError, type SparePlace, statusOf } from '@flotilla/rpc';
import type { BoundMethod, ServiceStream, UnaryServiceMethod } from '@flotilla/rpc/server';
import type { Logger } from '@flotilla/runtime';
import { type AccessList, Audit, describeIdentity, hashOfKey, type Identity } from '@flotilla/security';
import { defaultServerConfig } from '../config.ts';
import { aboutCluster, guardedCalls, largeAnswers, order } from './call-access.ts';
import { Caller, noteCaller } from './caller.ts';
import { checkBounds } from './field-rules.ts';
import { HoldQuota } from './hold-quota.ts';

/** Options of `CallGuard`. */
export interface CallGuardOptions {
  /** The users' permissions. Without them callers are anonymous, and every call is allowed. */
  readonly access: AccessList | undefined;
  readonly logger: Logger;
  /** Unix time in milliseconds. */
  readonly nowMs: () => number;
}

/** The other end of a connection. */
export interface Peer {
  /** From the connection's certificate; `undefined` on a port without certificates. */
  readonly identity: Identity | undefined;
  /** The address and port, for the log only. */
  readonly from: string;
  /** For a connection that came when the process had no room for clients. */
  readonly sparePlace?: SparePlace | undefined;
}

/** Refuses the unauthorized calls of a port's connections, and audits administrative orders. */
export class CallGuard {
  readonly #options: CallGuardOptions;
  readonly #audit: Audit;
  readonly #holds: HoldQuota;

  constructor(options: CallGuardOptions) {
    this.#options = options;
    this.#audit = new Audit(options.logger);
    this.#holds = new HoldQuota(options.nowMs);
  }

  /**
   * The caller on a connection, or `undefined` if permissions are not enforced. A login token takes precedence over the certificate.
   *
   * @throws {RequestError} with code `permissionDenied` for a connection without an identity, and for a login that has ended.
   */
  callerWith(identity: Identity | undefined, token?: string): Caller | undefined {
    const { access, nowMs } = this.#options;
    if (access === undefined) return undefined;
    if (identity === undefined) {
      throw new RequestError(
        'permissionDenied',
        'the connection has no identity: connect with a certificate of the cluster',
      );
    }
    const identify = (): Identity => {
      const user = token === undefined ? identity : access.userOf(token, nowMs());
      if (user !== undefined) return user;
      this.#audit.note('refusal', describeIdentity(identity), { reason: 'the login token is invalid or has expired' });
      throw new RequestError('permissionDenied', 'your login has ended: log in again');
    };
    return new Caller(identify, access, this.#audit, this.#holds);
  }

  /** A single call as one connection may make it. The request is decoded by the answer, and the object that is checked is the one that runs. */
  bind(served: UnaryServiceMethod, peer: Peer): BoundMethod {
    const { path } = served.method;
    return {
      isPaced: largeAnswers.has(path),
      answer: (bytes, { isGone = () => false, namedCluster, token }) => {
        let caller: Caller | undefined;
        try {
          caller = this.#begin(path, peer, token);
        } catch (error) {
          return Promise.reject(statusOf(error));
        }
        const admit = <Request>(request: Request): Request => this.#admit(path, request, caller, peer);
        const noteAnswer = (response: unknown): void => caller?.noteAnswer(path, response);
        return served.answer(bytes, { namedCluster, admit, noteAnswer, connection: peer, isGone }).catch(throwStatus);
      },
    };
  }

  /** Admits a stream, whose handler has each message checked by `callerOf(stream)`. @throws {RequestError} with the refusal. */
  admitStream(stream: ServiceStream, path: string, peer: Peer, token: string | undefined): void {
    const caller = this.#begin(path, peer, token);
    if (caller !== undefined) noteCaller(stream, caller);
  }

  /** Checks what can be checked before the request is read. */
  #begin(path: string, { identity, sparePlace }: Peer, token: string | undefined): Caller | undefined {
    const caller = this.callerWith(identity, token);
    caller?.admitCall(path);
    if (sparePlace !== undefined) {
      if (guardedCalls.get(path)?.access === 'node') sparePlace.keep();
      const refusal = aboutCluster.has(path) ? undefined : sparePlace.refusal();
      if (refusal !== undefined) throw new RequestError('failedPrecondition', refusal);
    }
    return caller;
  }

  #admit<Request>(path: string, request: Request, caller: Caller | undefined, { from }: Peer): Request {
    const admitted = caller === undefined ? request : caller.admit(path, request);
    const call = guardedCalls.get(path);
    if (call?.isBoundedByGuard) checkBounds(call.fields, request, defaultServerConfig);
    if (call?.access === order) {
      const { header: _, ...wish } = request as { readonly header?: unknown };
      this.#audit.note('order', describeIdentity(caller?.identity), {
        call: path,
        from,
        order: JSON.stringify(wish, withoutKeys),
      });
    }
    return admitted;
  }
}

function throwStatus(error: unknown): never {
  throw statusOf(error);
}

/** A JSON replacer that hashes keys and omits empty fields. */
function withoutKeys(this: Readonly<Record<string, unknown>>, name: string, value: unknown): unknown {
  // `value` has already been through `toJSON`, which turns a Buffer into a list of its bytes.
  const field = this[name];
  if (types.isUint8Array(field)) return field.length === 0 ? undefined : hashOfKey(field);
  if (typeof value === 'bigint') return String(value);
  return value === 0 || value === '' || (Array.isArray(value) && value.length === 0) ? undefined : value;
}
