import type { ProgramDescription } from '@flotilla/program';
import { type DiscoveryAppConfig, defaultDiscoveryAppConfig, resolveDiscoveryAppConfig } from './config.ts';
import { discoveryOptions } from './option.ts';

/** The source of a node's identity where no option gives it: the environment variables that clients of the protocol read, too. */
export interface NodeEnvironment {
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly machineName: string;
}

/** The command `flotilla-discovery`. */
export function createDiscoveryProgram(node: NodeEnvironment): ProgramDescription<DiscoveryAppConfig> {
  const { environment, machineName } = node;
  const defaults: DiscoveryAppConfig = {
    ...defaultDiscoveryAppConfig,
    region: environment['REGION'] || defaultDiscoveryAppConfig.region,
    zone: environment['ZONE'] || defaultDiscoveryAppConfig.zone,
    env: environment['DEPLOY_ENV'] || defaultDiscoveryAppConfig.env,
    hostname: environment['HOSTNAME'] || machineName,
  };
  return {
    name: 'flotilla-discovery',
    description: 'Runs a node of the service registry that stays available.',
    options: discoveryOptions,
    defaults,
    fileVariable: 'FLOTILLA_DISCOVERY_CONFIG',
    helpAfter: `
\`flotilla-discovery playground\` runs two zones of three nodes on this machine, to play with.

Each option can also be set by an environment variable (--time-scale by FLOTILLA_DISCOVERY_TIME_SCALE, and so on) or in
the file. Flags win over the environment, the environment wins over the file.

Exit codes: 0 stopped · 64 invalid options · 70 internal error · 72 port in use · 130 forced to stop`,
    resolve: (given) => resolveDiscoveryAppConfig(given, defaults),
  };
}
