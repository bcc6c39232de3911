import { hostname } from 'node:os';
import { trustedSitesOf } from '@flotilla/program';
import { hostOf } from '@flotilla/runtime';
import type { StorageNodeConfig } from './config.ts';

/** The names under which a node takes HTTP requests, and the sites whose pages may make them. */
export function trustedSitesOfNode(config: StorageNodeConfig): ReturnType<typeof trustedSitesOf> {
  return trustedSitesOf(config, [hostname(), ...[config.listen, config.http, config.advertise ?? ''].map(hostOf)]);
}
