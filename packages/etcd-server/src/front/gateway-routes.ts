import { etcdserverpb, type MethodDefinition, v3electionpb, v3lockpb } from '@flotilla/protocol';

const { KV, Watch, Lease, Cluster, Maintenance, Auth } = etcdserverpb;
const { Lock } = v3lockpb;
const { Election } = v3electionpb;

// biome-ignore lint/suspicious/noExplicitAny: a table holds the methods of many types.
type AnyMethod = MethodDefinition<any, any>;

/** Paths of the HTTP gateway below `/v3/`, as etcd 3.6 has them. */
export const gatewayRoutes: Readonly<Record<string, AnyMethod>> = {
  'kv/range': KV.range,
  'kv/put': KV.put,
  'kv/deleterange': KV.deleteRange,
  'kv/txn': KV.txn,
  'kv/compaction': KV.compact,
  watch: Watch.watch,
  'lease/grant': Lease.leaseGrant,
  'lease/revoke': Lease.leaseRevoke,
  'lease/keepalive': Lease.leaseKeepAlive,
  'lease/timetolive': Lease.leaseTimeToLive,
  'lease/leases': Lease.leaseLeases,
  'kv/lease/revoke': Lease.leaseRevoke,
  'kv/lease/timetolive': Lease.leaseTimeToLive,
  'kv/lease/leases': Lease.leaseLeases,
  'cluster/member/add': Cluster.memberAdd,
  'cluster/member/remove': Cluster.memberRemove,
  'cluster/member/update': Cluster.memberUpdate,
  'cluster/member/list': Cluster.memberList,
  'cluster/member/promote': Cluster.memberPromote,
  'maintenance/alarm': Maintenance.alarm,
  'maintenance/status': Maintenance.status,
  'maintenance/defragment': Maintenance.defragment,
  'maintenance/hash': Maintenance.hash,
  'maintenance/hashkv': Maintenance.hashKV,
  'maintenance/downgrade': Maintenance.downgrade,
  'maintenance/snapshot': Maintenance.snapshot,
  'maintenance/transfer-leadership': Maintenance.moveLeader,
  'auth/enable': Auth.authEnable,
  'auth/disable': Auth.authDisable,
  'auth/status': Auth.authStatus,
  'auth/authenticate': Auth.authenticate,
  'auth/user/add': Auth.userAdd,
  'auth/user/get': Auth.userGet,
  'auth/user/list': Auth.userList,
  'auth/user/delete': Auth.userDelete,
  'auth/user/changepw': Auth.userChangePassword,
  'auth/user/grant': Auth.userGrantRole,
  'auth/user/revoke': Auth.userRevokeRole,
  'auth/role/add': Auth.roleAdd,
  'auth/role/get': Auth.roleGet,
  'auth/role/list': Auth.roleList,
  'auth/role/delete': Auth.roleDelete,
  'auth/role/grant': Auth.roleGrantPermission,
  'auth/role/revoke': Auth.roleRevokePermission,
  'lock/lock': Lock.lock,
  'lock/unlock': Lock.unlock,
  'election/campaign': Election.campaign,
  'election/proclaim': Election.proclaim,
  'election/leader': Election.leader,
  'election/observe': Election.observe,
  'election/resign': Election.resign,
};

/** The path of the gRPC method that a URL's path of the gateway stands for. */
export function methodPathOf(urlPath: string): string | undefined {
  const match = /^\/v3(?:beta)?\/(.+)$/.exec(urlPath);
  const name = match?.[1] ?? '';
  return Object.hasOwn(gatewayRoutes, name) ? gatewayRoutes[name]?.path : undefined;
}
