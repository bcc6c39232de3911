import { hostname } from 'node:os';
import { trustedSitesOf } from '@flotilla/program';
import { hostOf } from '@flotilla/runtime';
import type { StorageNodeConfig } from './config.ts';
import { addressOfUrl, urlList } from './etcd/client-options.ts';

/** The names under which a node takes HTTP requests, and the sites whose pages may make them. */
export function trustedSitesOfNode(config: StorageNodeConfig): ReturnType<typeof trustedSitesOf> {
  const urls = [config.etcdListen, config.etcdAdvertise, config.etcdMetricsListen].flatMap(urlList);
  const addresses = [config.listen, config.http, config.advertise ?? '', ...urls.map(addressOfUrl)];
  return trustedSitesOf(config, [hostname(), ...addresses.map(hostOf)]);
}
