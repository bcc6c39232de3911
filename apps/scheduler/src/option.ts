import { programOptions, protectionRows, siteRows } from '@flotilla/program';
import type { SchedulerAppConfig } from './config.ts';

/** Every option, in the order of the help. */
export const schedulerOptions = programOptions<keyof SchedulerAppConfig>('FLOTILLA_SCHEDULER_', [
  ['dataDir', '<path>', "the directory for the scheduler's data"],
  ['listen', '<host:port>', 'the address for nodes and clients'],
  ['advertise', '<host:port>', 'the address under which others reach this process, if it differs from --listen'],
  ['http', '<host:port>', 'the address of /livez, /readyz, /metrics and /status'],
  ['join', '<host:port>', 'any address of a running cluster, to become a member of its scheduler'],
  ['renewal', '<on|off>', 'whether a member with damaged data rejoins as an empty member'],
  ...protectionRows,
  ...siteRows,
  ['maxPeerCount', '<replicas>', 'replicas of each region in a new cluster'],
  ['maxStoreDownMs', '<ms>', 'how long a store may be silent before its replicas are replaced'],
  ['logLevel', '<level>', 'trace, debug, info, warn, error or fatal'],
  ['logFormat', '<format>', 'pretty, json, or auto: pretty on a terminal'],
  ['shutdownTimeoutMs', '<ms>', 'how long a shutdown waits for running calls'],
]);
