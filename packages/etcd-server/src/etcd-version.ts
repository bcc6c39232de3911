/** The version of etcd whose API this server has. Clients decide by it what they may use. */
export const defaultEtcdVersion = '3.6.6';

/** The version of a cluster, and of its storage, whose members have this version: etcd leaves the patch number out of both. */
export function clusterVersionOf(version: string): string {
  return `${version.split('.', 2).join('.')}.0`;
}
