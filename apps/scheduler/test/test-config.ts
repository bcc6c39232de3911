import { defaultSchedulerAppConfig, type SchedulerAppConfig } from '../src/config.ts';

/** Ports that the system chooses. The data directory must be given. */
export const testSchedulerAppConfig: SchedulerAppConfig = Object.freeze({
  ...defaultSchedulerAppConfig,
  listen: '127.0.0.1:0',
  http: '127.0.0.1:0',
  logFormat: 'json',
});
