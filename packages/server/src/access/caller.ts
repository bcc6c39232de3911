import { flotillapb } from '@flotilla/protocol';
import { RequestError } from '@flotilla/rpc';
import {
  type AccessList,
  type Audit,
  type Demand,
  describeIdentity,
  hashOfDemand,
  type Identity,
  isBound,
} from '@flotilla/security';
import { type GuardedCall, guardedCalls } from './call-access.ts';
import { admitMachineCall, admitSubscription, isMachineRefusal } from './machine-admission.ts';

/** An identified caller. Checks each of its requests before the request is carried out. */
export class Caller {
  readonly #identity: Identity;
  readonly #access: AccessList;
  readonly #audit: Audit;

  constructor(identity: Identity, access: AccessList, audit: Audit) {
    this.#identity = identity;
    this.#access = access;
    this.#audit = audit;
  }

  /** Whether the caller may do only what was granted. */
  get isBound(): boolean {
    return isBound(this.#identity);
  }

  /**
   * The request as it is carried out for this caller.
   *
   * @throws {RequestError} with code `permissionDenied` when the caller may not make it, and `unavailable` when nobody knows yet.
   */
  admit(path: string, request: unknown): unknown {
    const { access = 'node' }: Partial<GuardedCall> = guardedCalls.get(path) ?? {};
    if (access === 'node') this.#checkNode(path);
    if (!this.isBound) return request;
    if (access === 'machine') return this.#admitToMachine(path, request);
    if (typeof access === 'function') this.check(path, access(request as never));
    else if (typeof access === 'object') this.check(path, [access]);
    return request;
  }

  /** Audits a state machine's refusal, which arrives inside a successful response. */
  noteAnswer(path: string, response: unknown): void {
    if (path !== flotillapb.Machines.call.path) return;
    if (isMachineRefusal((response as flotillapb.MachineCallResponse).payload)) {
      this.#audit.note('refusal', describeIdentity(this.#identity), { call: path });
    }
  }

  /** @throws {RequestError} as `admit`. */
  check(path: string, demands: readonly Demand[]): void {
    for (const demand of demands) {
      const refusal = this.#access.refusalOf(this.#identity, demand);
      if (refusal === undefined) continue;
      if (refusal.isTemporary) throw new RequestError('unavailable', refusal.reason);
      this.#refuse(path, refusal.reason, demand);
    }
  }

  #checkNode(path: string): void {
    if (this.#identity.type === 'node') return;
    this.#refuse(path, `${path} is for nodes of the cluster, and you are ${describeIdentity(this.#identity)}`);
  }

  #admitToMachine(path: string, request: unknown): unknown {
    const identity = this.#identity;
    if (!isBound(identity)) return request;
    const check = (demand: Demand): void => this.check(path, [demand]);
    return path === flotillapb.Machines.call.path
      ? admitMachineCall(request as flotillapb.MachineCallRequest, identity.name, check)
      : admitSubscription(request as flotillapb.MachineSubscribeRequest, identity.name, check);
  }

  #refuse(path: string, reason: string, demand?: Demand): never {
    const who = describeIdentity(this.#identity);
    this.#audit.note('refusal', who, { call: path, ...(demand === undefined ? {} : hashOfDemand(demand)) });
    throw new RequestError('permissionDenied', reason);
  }
}

const callers = new WeakMap<object, Caller>();

/** Notes who makes a call, for a handler whose messages are looked at one by one. */
export function noteCaller(call: object, caller: Caller): void {
  callers.set(call, caller);
}

/** The caller of a call, or `undefined` if permissions are not enforced. */
export function callerOf(call: object): Caller | undefined {
  return callers.get(call);
}
