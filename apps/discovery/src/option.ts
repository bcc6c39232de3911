import { programOptions, protectionRows } from '@flotilla/program';
import type { DiscoveryAppConfig } from './config.ts';

/** Every option, in the order of the help. */
export const discoveryOptions = programOptions<keyof DiscoveryAppConfig>('FLOTILLA_DISCOVERY_', [
  ['listen', '<host:port>', 'HTTP, for clients, peers and people'],
  ['advertise', '<host:port>', 'where others reach it, if not at the address it listens on'],
  ...protectionRows,
  ['region', '<name>', 'region of the node; by default what REGION says'],
  ['zone', '<name>', 'zone of the node; by default what ZONE says'],
  ['env', '<name>', 'namespace that the node lists itself in; by default what DEPLOY_ENV says'],
  ['hostname', '<name>', 'name of the node; by default what HOSTNAME says, or the machine'],
  ['node', '<addresses>', 'all nodes of its zone: host:port,host:port'],
  ['zones', '<zones>', 'nodes of other zones: zone2=host:port,host:port;zone3=host:port'],
  ['schedules', '<file>', 'JSON file that says how callers are to spread over zones'],
  ['protect', '<true|false>', 'keep reads closed after a start until a peer was read, a minute at most'],
  ['timeScale', '<factor>', 'factor on all durations, to try things out'],
  ['logLevel', '<level>', 'trace, debug, info, warn, error or fatal'],
  ['logFormat', '<format>', 'pretty, json, or auto: pretty on a terminal'],
]);
