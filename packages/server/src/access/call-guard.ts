import type { Socket } from 'node:net';
import type { MethodDefinition } from '@flotilla/protocol';
import { RequestError, statusOf } from '@flotilla/rpc';
import type { GrpcService } from '@flotilla/rpc/server';
import { decodeRequest } from '@flotilla/rpc/server';
import type { Logger } from '@flotilla/runtime';
import { type AccessList, Audit, describeIdentity, hashOfKey, type Identity, tokenHeader } from '@flotilla/security';
import type { ServerDuplexStream, ServerUnaryCall, sendUnaryData } from '@grpc/grpc-js';
import { guardedCalls, order } from './call-access.ts';
import { Caller, callerOf, noteCaller } from './caller.ts';

/** Options of `CallGuard`. */
export interface CallGuardOptions {
  /** The users' permissions. Without them callers are anonymous, and every call is allowed. */
  readonly access: AccessList | undefined;
  readonly logger: Logger;
  /** Unix time in milliseconds. */
  readonly nowMs: () => number;
}

type Call = ServerUnaryCall<unknown, unknown> | ServerDuplexStream<unknown, unknown>;
type Handler = (call: Call, callback?: sendUnaryData<unknown>) => void;

/** Tracks the identity of each connection of a port, refuses unauthorized calls, and audits administrative orders. */
export class CallGuard {
  readonly #access: AccessList | undefined;
  readonly #audit: Audit;
  readonly #nowMs: () => number;
  /** By remote address and port, as gRPC names the caller. */
  readonly #callers = new Map<string, Identity>();

  constructor({ access, logger, nowMs }: CallGuardOptions) {
    this.#nowMs = nowMs;
    this.#access = access;
    this.#audit = new Audit(logger);
  }

  /** Notes whose a connection is, for as long as it lasts. */
  admit(socket: Socket, identity: Identity): void {
    const name = `${socket.remoteAddress}:${socket.remotePort}`;
    this.#callers.set(name, identity);
    socket.once('close', () => this.#callers.delete(name));
  }

  /** The caller on a connection, or `undefined` if permissions are not enforced. */
  callerWith(identity: Identity | undefined): Caller | undefined {
    return this.#access === undefined || identity === undefined
      ? undefined
      : new Caller(identity, this.#access, this.#audit);
  }

  /** Wraps each method of the service in a permission check. */
  guard({ definition, implementation, ...rest }: GrpcService): GrpcService {
    const guarded = Object.entries(definition).map(([name, { path, responseStream }]) => {
      const handler = implementation[name] as Handler;
      return [name, this.#guarded(path, responseStream, handler)];
    });
    return { ...rest, definition, implementation: Object.fromEntries(guarded) };
  }

  #guarded(path: string, responseStream: boolean, handler: Handler): Handler {
    const { access, method } = guardedCalls.get(path) ?? {};
    return (call, callback) => {
      try {
        if (this.#access !== undefined) this.#admit(call, path, method);
        if (access === order) this.#noteOrder(call, path, method);
      } catch (error) {
        const refusal = statusOf(error);
        // Without a listener, an error of a caller that has gone would end the process.
        (call as ServerDuplexStream<unknown, unknown>).on('error', () => {});
        if (responseStream) call.emit('error', refusal);
        else callback?.(refusal);
        return;
      }
      const caller = callerOf(call);
      if (caller?.isBound !== true || callback === undefined) handler(call, callback);
      else {
        handler(call, (error, response, ...rest) => {
          if (response !== undefined && response !== null) caller.noteAnswer(path, response);
          callback(error, response, ...rest);
        });
      }
    };
  }

  #admit(call: Call, path: string, method: MethodDefinition<unknown, unknown> | undefined): void {
    const caller = this.callerWith(this.#identityOf(call));
    if (caller === undefined)
      throw new RequestError(
        'permissionDenied',
        'the connection has no identity: connect with a certificate of the cluster',
      );
    noteCaller(call, caller);
    // Requests of nodes and of root need no look, and those of a stream are looked at one by one.
    if (!caller.isBound || method === undefined || !('request' in call)) {
      caller.admit(path, undefined);
      return;
    }
    const request = decodeRequest(method.requestDeserialize, call.request as Buffer);
    const admitted = caller.admit(path, request);
    if (admitted !== request) call.request = method.requestSerialize(admitted);
  }

  /** The identity behind a call. A login token takes precedence over the certificate. */
  #identityOf(call: Call): Identity | undefined {
    const certified = this.#callers.get(call.getPeer());
    const [token] = call.metadata.get(tokenHeader);
    if (token === undefined || this.#access === undefined) return certified;
    const user = this.#access.userOf(String(token), this.#nowMs());
    if (user !== undefined) return user;
    this.#audit.note('refusal', describeIdentity(certified), { reason: 'the login token is invalid or has expired' });
    throw new RequestError('permissionDenied', 'your login has ended: log in again');
  }

  #noteOrder(call: Call, path: string, method: MethodDefinition<unknown, unknown> | undefined): void {
    if (method === undefined || !('request' in call)) return;
    const identity = this.#identityOf(call);
    const { header: _, ...wish } = decodeRequest(method.requestDeserialize, call.request as Buffer) as {
      readonly header?: unknown;
    };
    const details = { call: path, from: call.getPeer(), order: JSON.stringify(wish, withoutKeys) };
    this.#audit.note('order', describeIdentity(identity), details);
  }
}

/** A JSON replacer that hashes keys and omits empty fields. */
function withoutKeys(this: Readonly<Record<string, unknown>>, name: string, value: unknown): unknown {
  // `value` has already been through `toJSON`, which turns a Buffer into a list of its bytes.
  const field = this[name];
  if (field instanceof Uint8Array) return field.length === 0 ? undefined : hashOfKey(field);
  return value === 0 || value === '' || (Array.isArray(value) && value.length === 0) ? undefined : value;
}
