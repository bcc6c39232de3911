import { etcdserverpb } from '@flotilla/protocol';
import type { Call, ServedMethod } from '@flotilla/rpc/server';
import type { Logger } from '@flotilla/runtime';
import { type AccessList, Audit, describeIdentity, type Identity, isBound } from '@flotilla/security';
import { EtcdError, errorToldTo, etcdError, grpcCode } from '../etcd-error.ts';
import { methodAccess } from './method-access.ts';

/** The dependencies of the permission checks. */
export interface MethodGuardOptions {
  /** The permissions of users identified by a certificate. */
  readonly access: AccessList;
  /** The user that a token belongs to. @throws {EtcdError} when the cluster has not issued the token. */
  readonly userOf: (token: string) => Promise<string>;
  readonly logger: Logger;
}

/** Wraps methods in a permission check that logs refused callers. */
export function guardMethods(methods: readonly ServedMethod[], options: MethodGuardOptions): ServedMethod[] {
  const audit = new Audit(options.logger);
  return methods.map((served) => {
    const { path } = served.method;
    const guarded = async <T>(call: Call, answer: () => Promise<T>, request?: Uint8Array): Promise<T> => {
      try {
        if (call.identity !== undefined && isBound(call.identity)) await check(path, call, call.identity, options);
        const result = await answer();
        if (isOrder(path, request)) audit.note('order', nameOf(call), { call: path });
        return result;
      } catch (cause) {
        const error = errorToldTo(call, cause);
        const isRefusal = error instanceof EtcdError && refusals.includes(error.code);
        if (isRefusal) audit.note('refusal', nameOf(call), { call: path, reason: error.message });
        throw error;
      }
    };
    return served.type === 'unary'
      ? { ...served, answer: (request, call) => guarded(call, () => served.answer(request, call), request) }
      : { ...served, serve: (stream) => guarded(stream, () => served.serve(stream)) };
  });
}

const { Cluster, KV, Maintenance } = etcdserverpb;
const memberChanges = [Cluster.memberAdd, Cluster.memberUpdate, Cluster.memberPromote, Cluster.memberRemove];
const orders: ReadonlySet<string> = new Set(
  [KV.compact, ...memberChanges, Maintenance.defragment, Maintenance.moveLeader, Maintenance.snapshot].map(
    ({ path }) => path,
  ),
);

/** Whether a call is an administrative order. Changes of users are audited by their own service. */
function isOrder(path: string, request: Uint8Array = new Uint8Array(0)): boolean {
  // Action 0 only lists the alarms.
  return path === Maintenance.alarm.path ? etcdserverpb.AlarmRequest.decode(request).action !== 0 : orders.has(path);
}

const refusals: readonly number[] = [grpcCode.permissionDenied, grpcCode.unauthenticated];

async function check(
  path: string,
  { token }: Call,
  certified: Identity,
  { access, userOf }: MethodGuardOptions,
): Promise<void> {
  const demand = methodAccess.get(path) ?? { type: 'admin' };
  if (demand === 'open') return;
  const identity = token === undefined ? certified : ({ type: 'user', name: await userOf(token) } as const);
  const refusal = access.refusalOf(identity, demand);
  if (refusal === undefined) return;
  if (refusal.isTemporary) throw new EtcdError(grpcCode.unavailable, `etcdserver: ${refusal.reason}`);
  throw etcdError('permissionDenied');
}

/** The caller's name for the log; a name from a token is not verified. */
export function nameOf({ commonName, identity, token }: Pick<Call, 'commonName' | 'identity' | 'token'>): string {
  const name = token === undefined ? commonName : Buffer.from(token.split('.', 1)[0] ?? '', 'base64url').toString();
  if (name === undefined) return describeIdentity(identity);
  return describeIdentity({ type: 'user', name: name.replace(/[^\x20-\x7e]/g, '?').slice(0, 64) });
}
