import { DiscoveryNode, DiscoveryServer, openSite, PeerClient } from '@flotilla/discovery/server';
import { insecureWarning, reasonOf } from '@flotilla/program';
import type { Runtime } from '@flotilla/runtime';
import { hostOf, portOf } from '@flotilla/runtime';
import { CertificateFiles } from '@flotilla/security';
import { addressesOf, type DiscoveryAppConfig, zonesOf } from './config.ts';
import { openOverrideFile } from './override-file.ts';
import { followSchedules, readSchedules } from './schedule-file.ts';
import { StartError, toStartError } from './start-error.ts';

/** A node that serves. */
export interface RunningDiscovery {
  readonly node: DiscoveryNode;
  /** Where clients and peers reach it, with the real port. */
  readonly address: string;
  /** Tells the peers that the node leaves, and ends. May be called twice. */
  close(): Promise<void>;
}

/** How long connections have to end after the last answers. */
const lastAnswersMs = 100;

/**
 * Starts a node: it listens at once, and answers reads as soon as it has read its peers.
 *
 * @throws {StartError} when it cannot listen, or its schedules or overrides cannot be read.
 */
export async function startDiscovery(
  config: DiscoveryAppConfig,
  world: Runtime,
  onFailure: (cause: unknown) => void,
): Promise<RunningDiscovery> {
  const schedules = config.schedules === undefined ? undefined : await readSchedules(config.schedules);
  const port = portOf(config.listen);
  // A node on a port of the system's choice is another node at each start.
  const overrides = port === 0 ? undefined : await openOverrideFile(config.dataDir, port);
  if (config.insecure) world.logger.warn(insecureWarning);
  const certificates = await openOwnCertificates(config, world);
  const runtime = { ...world, certificates, insecure: config.insecure };
  const host = hostOf(config.listen);
  let node: DiscoveryNode | undefined;
  const handleOther = openSite({ node: () => node, clock: runtime.clock, logger: runtime.logger });
  const server = new DiscoveryServer({ host, port, runtime, handleOther });
  let boundPort: number;
  try {
    boundPort = await server.listen();
  } catch (cause) {
    throw toStartError(config.listen, cause);
  }
  const address = config.advertise ?? config.listen.replace(/:\d+$/, `:${boundPort}`);
  const network = new PeerClient(runtime);
  const { region, zone, env, hostname, protect: isProtected, timeScale } = config;
  const identity = { advertise: address, region, zone, env, hostname };
  node = new DiscoveryNode({
    config: { ...identity, nodes: addressesOf(config.node), zones: zonesOf(config.zones), isProtected, timeScale },
    runtime,
    network,
    overrides,
    onFailure,
  });
  const running = node;
  const following = schedules && followSchedules(schedules, running, runtime);
  server.serve(node);
  let closing: Promise<void> | undefined;
  const close = async (): Promise<void> => {
    following?.cancel();
    await running.close();
    const closed = server.close();
    const late = runtime.timers.after(lastAnswersMs, () => server.closeAllConnections());
    await closed;
    late.cancel();
    network.close();
    certificates?.close();
  };
  runtime.logger.info('the node listens', { listen: config.listen, address, zone });
  running.start().catch(onFailure);
  return {
    node: running,
    address,
    close: () => {
      closing ??= close();
      return closing;
    },
  };
}

async function openOwnCertificates(
  { certs }: DiscoveryAppConfig,
  world: Runtime,
): Promise<CertificateFiles | undefined> {
  if (certs === undefined) return undefined;
  try {
    return await CertificateFiles.open({ directory: certs, name: 'node' }, world);
  } catch (cause) {
    throw new StartError('invalidOptions', `cannot use the certificates: ${reasonOf(cause)}`, { cause });
  }
}
