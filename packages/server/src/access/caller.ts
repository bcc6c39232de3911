import { flotillapb, type kvrpcpb, tinykvpb } from '@flotilla/protocol';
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
import { type Access, guardedCalls } from './call-access.ts';
import type { HoldQuota } from './hold-quota.ts';
import { collectionNoteOf, readsKeys, writesKeys, writesRange } from './key-demand.ts';
import { admitMachineCall, admitSubscription, isMachineRefusal, type MachineGuard } from './machine-admission.ts';
import { noteSender } from './sender.ts';
import { isHold } from './store-fields.ts';

/** An identified caller. Checks each of its requests before the request is carried out. */
export class Caller {
  readonly identity: Identity;
  readonly #identify: () => Identity;
  readonly #access: AccessList;
  readonly #audit: Audit;
  readonly #holds: HoldQuota;
  readonly #allows = (demand: Demand): boolean => this.#access.refusalOf(this.identity, demand) === undefined;

  /** `identify` returns the caller's identity, and throws once a login has ended. */
  constructor(identify: () => Identity, access: AccessList, audit: Audit, holds: HoldQuota) {
    this.identity = identify();
    this.#identify = identify;
    this.#access = access;
    this.#audit = audit;
    this.#holds = holds;
  }

  /** Whether the caller may do only what was granted. */
  get isBound(): boolean {
    return isBound(this.identity);
  }

  /** The name of a user who may do only what was granted. */
  get boundUser(): string | undefined {
    return isBound(this.identity) ? this.identity.name : undefined;
  }

  /** Whether the caller has a permission. Nothing is logged: this decides what an answer leaves out. */
  allows(demand: Demand): boolean {
    return this.#allows(demand);
  }

  /** Whether the caller may read a key of transactions. */
  mayRead(key: Uint8Array): boolean {
    return readsKeys('transactions', [key]).every(this.#allows);
  }

  /** Whether the caller may write a key of transactions. */
  mayWrite(key: Uint8Array): boolean {
    return writesKeys('transactions', [key]).every(this.#allows);
  }

  /** Whether the caller may write a whole range of the keys of transactions. */
  mayWriteRange(start: Uint8Array, end: Uint8Array): boolean {
    return writesRange('transactions', start, end).every(this.#allows);
  }

  /** Checks the permissions that a method needs whatever its request is. @throws {RequestError} as `admit`. */
  admitCall(path: string): void {
    const access = accessTo(path);
    if (access === 'node' && this.identity.type !== 'node') {
      this.#refuse(path, `${path} is for nodes of the cluster, and you are ${describeIdentity(this.identity)}`);
    }
    if (typeof access === 'object') this.#check(path, [access]);
  }

  /**
   * The request as it is carried out for this caller.
   *
   * @throws {RequestError} with code `permissionDenied` when the caller may not make it, and `unavailable` while this node has not loaded the permissions.
   */
  admit<Request>(path: string, request: Request): Request {
    if (this.identity.type === 'node') return request;
    const { boundUser } = this;
    const call = guardedCalls.get(path);
    if (call?.access === 'machine') return this.#admitToMachine(path, request as never) as Request;
    if (call?.access !== 'fields') this.admitCall(path);
    if (call === undefined || boundUser === undefined) return request;
    this.#check(path, call.fields.demandsOf(request, request, this.#allows));
    const put = request as kvrpcpb.RawPutRequest;
    if (path === tinykvpb.TinyKv.rawPut.path && isHold(put)) this.#holds.take(boundUser, put);
    noteSender(request as object, this);
    return request;
  }

  /**
   * Checks an admitted request again after each change of the users, and calls `end` with the refusal when it is no longer allowed. Returns
   * the function that stops this.
   */
  whileAdmitted(path: string, request: unknown, end: (refusal: unknown) => void): () => void {
    const stop = this.#access.onChange(() => {
      try {
        this.#identify();
        this.admit(path, request);
      } catch (refusal) {
        stop();
        end(refusal);
      }
    });
    return stop;
  }

  /** @throws {RequestError} with code `permissionDenied` once the caller's login has ended. */
  checkLogin(): void {
    this.#identify();
  }

  /** Audits a state machine's refusal, which arrives inside a successful response. */
  noteAnswer(path: string, response: unknown): void {
    if (path !== flotillapb.Machines.call.path || !this.isBound) return;
    if (isMachineRefusal((response as flotillapb.MachineCallResponse).payload)) {
      this.#audit.note('refusal', describeIdentity(this.identity), { call: path });
    }
  }

  #check(path: string, demands: readonly Demand[]): void {
    for (const demand of demands) {
      const refusal = this.#access.refusalOf(this.identity, demand);
      if (refusal === undefined) continue;
      if (refusal.isTemporary) throw new RequestError('unavailable', refusal.reason);
      this.#refuse(path, refusal.reason + collectionNoteOf(demand), demand);
    }
  }

  #admitToMachine(path: string, request: flotillapb.MachineCallRequest): unknown {
    const guard: MachineGuard = {
      user: this.boundUser,
      check: (demand) => this.#check(path, [demand]),
      refuse: (reason) => this.#refuse(path, reason),
    };
    return path === flotillapb.Machines.call.path
      ? admitMachineCall(request, guard)
      : admitSubscription(request, guard);
  }

  #refuse(path: string, reason: string, demand?: Demand): never {
    const who = describeIdentity(this.identity);
    this.#audit.note('refusal', who, { call: path, ...(demand === undefined ? {} : hashOfDemand(demand)) });
    throw new RequestError('permissionDenied', reason);
  }
}

function accessTo(path: string): Access {
  return guardedCalls.get(path)?.access ?? 'node';
}

const callers = new WeakMap<object, Caller>();

/** Records the caller of a stream, so that its handler can check each message. */
export function noteCaller(call: object, caller: Caller): void {
  callers.set(call, caller);
}

/** The caller of a call, or `undefined` if permissions are not enforced. */
export function callerOf(call: object): Caller | undefined {
  return callers.get(call);
}
