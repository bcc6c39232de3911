import { programOptions, protectionRows, siteRows } from '@flotilla/program';
import type { SchedulerAppConfig } from './config.ts';

/** Every option, in the order of the help. */
export const schedulerOptions = programOptions<keyof SchedulerAppConfig>('FLOTILLA_SCHEDULER_', [
  ['dataDir', '<path>', 'where the scheduler keeps everything'],
  ['listen', '<host:port>', 'gRPC, for stores and clients'],
  ['advertise', '<host:port>', 'where others reach it, if not at the address it listens on'],
  ['http', '<host:port>', '/livez, /readyz, /metrics and /status'],
  ['join', '<host:port>', 'any address of the cluster whose scheduler this one becomes a member of'],
  ['renewal', '<on|off>', 'whether a member with damaged data joins the others anew'],
  ...protectionRows,
  ...siteRows,
  ['maxPeerCount', '<replicas>', 'replicas of each region in a new cluster'],
  ['maxStoreDownMs', '<ms>', 'silence after which the replicas of a store are replaced'],
  ['logLevel', '<level>', 'trace, debug, info, warn, error or fatal'],
  ['logFormat', '<format>', 'pretty, json, or auto: pretty on a terminal'],
  ['shutdownTimeoutMs', '<ms>', 'how long a shutdown waits for calls under way'],
]);
