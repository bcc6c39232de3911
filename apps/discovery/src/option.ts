import { programOptions, protectionRows } from '@flotilla/program';
import type { DiscoveryAppConfig } from './config.ts';

/** Every option, in the order of the help. */
export const discoveryOptions = programOptions<keyof DiscoveryAppConfig>('FLOTILLA_DISCOVERY_', [
  ['listen', '<host:port>', 'HTTP, for clients, peers and people'],
  ['advertise', '<host:port>', 'the address under which others reach this process, if it differs from --listen'],
  ...protectionRows,
  ['region', '<name>', 'region of the node; also read from REGION'],
  ['zone', '<name>', 'zone of the node; also read from ZONE'],
  ['env', '<name>', 'namespace that the node lists itself in; also read from DEPLOY_ENV'],
  ['hostname', '<name>', "name of the node; also read from HOSTNAME, else the machine's name"],
  ['node', '<addresses>', 'all nodes of its zone: host:port,host:port'],
  ['zones', '<zones>', 'nodes of other zones: zone2=host:port,host:port;zone3=host:port'],
  ['dataDir', '<path>', 'directory for lasting overrides of a status; made at the first one'],
  ['schedules', '<file>', 'JSON file with the weights by which callers spread over zones'],
  ['protect', '<true|false>', "after a start, refuse reads until a peer's data are copied, for a minute at most"],
  ['timeScale', '<factor>', 'multiplies all durations, for experiments'],
  ['logLevel', '<level>', 'trace, debug, info, warn, error or fatal'],
  ['logFormat', '<format>', 'pretty, json, or auto: pretty on a terminal'],
]);
