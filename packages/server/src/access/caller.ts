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
import { type Access, guardedCalls } from './call-access.ts';
import { admitResolution } from './lock-admission.ts';
import { admitMachineCall, admitSubscription, isMachineRefusal, type MachineGuard } from './machine-admission.ts';

/** An identified caller. Checks each of its requests before the request is carried out. */
export class Caller {
  readonly identity: Identity;
  readonly #identify: () => Identity;
  readonly #access: AccessList;
  readonly #audit: Audit;

  /** `identify` returns the caller's identity, and throws once a login has ended. */
  constructor(identify: () => Identity, access: AccessList, audit: Audit) {
    this.identity = identify();
    this.#identify = identify;
    this.#access = access;
    this.#audit = audit;
  }

  /** Whether the caller may do only what was granted. */
  get isBound(): boolean {
    return isBound(this.identity);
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
    const access = accessTo(path);
    if (access === 'machine') return this.#admitToMachine(path, this.identity.name, request as never) as Request;
    if (access === 'resolution' && this.isBound) {
      this.#check(path, [{ type: 'area', area: 'transactions' }]);
      admitResolution(request as never, (demand) => this.#access.refusalOf(this.identity, demand) === undefined);
    } else if (typeof access === 'function' && this.isBound) this.#check(path, access(request as never));
    else this.admitCall(path);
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
      this.#refuse(path, refusal.reason, demand);
    }
  }

  #admitToMachine(path: string, name: string, request: flotillapb.MachineCallRequest): unknown {
    const guard: MachineGuard = {
      user: this.isBound ? name : undefined,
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
