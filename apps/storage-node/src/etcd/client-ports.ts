import { ClientPorts } from '@flotilla/etcd-server';
import type { metapb } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import type { StorageNodeConfig } from '../config.ts';
import { tlsLimitsOf } from '../tls-limits.ts';
import { urlList } from './client-options.ts';

/** Opens the ports that the configuration gives etcd's clients, which may be none. */
export function openClientPorts(config: StorageNodeConfig, runtime: Runtime): Promise<ClientPorts> {
  const { etcdCertFile: certFile, etcdKeyFile: keyFile } = config;
  const clients = {
    trustedCaFile: config.etcdTrustedCaFile,
    clientCertAuth: config.etcdClientCertAuth,
    limits: tlsLimitsOf(config),
  };
  return ClientPorts.open({
    clientUrls: urlList(config.etcdListen),
    metricsUrls: urlList(config.etcdMetricsListen),
    certificates: certFile === undefined || keyFile === undefined ? undefined : { certFile, keyFile, ...clients },
    runtime,
  });
}

/** How the node appears in etcd's member list; `undefined` when by its store's id and address. */
export function etcdMemberOf(
  config: StorageNodeConfig,
  ports: ClientPorts,
  holdsAllData?: boolean,
): metapb.EtcdMember | undefined {
  const { etcdAdvertise, etcdName: name = '' } = config;
  const clientUrls = etcdAdvertise === undefined ? ports.clientUrls : urlList(etcdAdvertise);
  return name === '' && clientUrls.length === 0 ? undefined : { name, clientUrls, holdsAllData };
}
