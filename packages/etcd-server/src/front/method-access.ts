import { type CodedMethod, etcdserverpb, v3electionpb, v3lockpb } from '@flotilla/protocol';
import type { Demand } from '@flotilla/security';

const { Auth, Cluster, KV, Lease, Maintenance, Watch } = etcdserverpb;

/**
 * The permission that a call requires of a user identified by a certificate; `open` requires none. The machine checks
 * access to keys.
 */
type MethodAccess = Demand | 'open';
type AccessOf<Service> = Readonly<Record<keyof Service, MethodAccess>>;

const admin = { type: 'admin' } as const;
const keys = { type: 'area', area: 'coordination' } as const;
/** Clients ask these to find their way. */
const membership = { type: 'membership' } as const;

/** Where gRPC's clients look for the service for health checks, whatever its package is called here. */
export const healthCheckPath = '/grpc.health.v1.Health/Check';

/** The permission that each of etcd's methods requires, by path. */
export const methodAccess: ReadonlyMap<string, MethodAccess> = new Map([
  ...entriesOf(KV, { range: keys, put: keys, deleteRange: keys, txn: keys, compact: admin }),
  ...entriesOf(Watch, { watch: keys }),
  ...entriesOf(Lease, {
    ...{ leaseGrant: keys, leaseRevoke: keys, leaseKeepAlive: keys, leaseTimeToLive: keys, leaseLeases: keys },
  }),
  ...entriesOf(v3lockpb.Lock, { lock: keys, unlock: keys }),
  ...entriesOf(v3electionpb.Election, {
    ...{ campaign: keys, proclaim: keys, leader: keys, observe: keys, resign: keys },
  }),
  ...entriesOf(Cluster, {
    ...{ memberList: membership, memberAdd: admin, memberRemove: admin, memberUpdate: admin, memberPromote: admin },
  }),
  ...entriesOf(Maintenance, {
    ...{ status: membership, alarm: keys, defragment: admin, hash: admin, hashKV: admin, moveLeader: admin },
    ...{ snapshot: admin, downgrade: admin },
  }),
  ...entriesOf(Auth, {
    ...{ authenticate: 'open', authStatus: 'open', authEnable: admin, authDisable: admin },
    // Everybody may look at what they are themselves.
    ...{ userGet: membership, roleGet: membership, userList: admin, roleList: admin },
    ...{ userAdd: admin, userDelete: admin, userChangePassword: admin, userGrantRole: admin, userRevokeRole: admin },
    ...{ roleAdd: admin, roleDelete: admin, roleGrantPermission: admin, roleRevokePermission: admin },
  }),
  [healthCheckPath, 'open'],
]);

function entriesOf<Service extends object>(service: Service, access: AccessOf<Service>) {
  return (Object.keys(service) as (keyof Service)[]).map((name) => {
    return [(service[name] as CodedMethod<unknown, unknown>).path, access[name]] as const;
  });
}
