import { findFreePorts } from '@flotilla/test-harness';
import { UsageError } from '../cluster/options.ts';
import { measurePollDelays, type PollSizes } from './poll-delays.ts';
import { postRequest, RawClient } from './raw-client.ts';
import { type BenchInstance, benchInstances, idForm, RegistryProcess } from './registry-process.ts';

/** The sizes of the measurements. */
export interface DiscoverySizes extends PollSizes {
  readonly instances: number;
  readonly apps: number;
  readonly renewSeconds: number;
}

const fullSizes: DiscoverySizes = { instances: 100_000, apps: 2_000, renewSeconds: 30, pollers: 10_000, changes: 9 };

/** The interval at which clients renew. */
const renewIntervalSeconds = 30;
/** The number of keep-alive connections that carry the renewals. */
const renewConnections = 500;

/**
 * Measures a node of the registry as processes that use it see it: renewals, news to pollers, and the start beside a full peer. `args`
 * may name a directory for CPU profiles: `--profile DIR`.
 */
export async function runDiscoverySuite(print: (line: string) => void, args: readonly string[]): Promise<void> {
  const [option, directory] = args;
  if (args.length > 0 && (option !== '--profile' || directory === undefined || args.length > 2)) {
    throw new UsageError('discovery takes --profile DIR and nothing else');
  }
  const profile = directory === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${directory}`];
  await measureDiscovery(print, fullSizes, profile);
  print(
    "the original server (Bilibili's discovery, in Go) is not measured beside it: there is no package of it to install",
  );
}

/** The suite in any size. */
export async function measureDiscovery(
  print: (line: string) => void,
  sizes: DiscoverySizes,
  nodeArgs: readonly string[] = [],
): Promise<void> {
  const [port = 0, otherPort = 0] = await findFreePorts(2);
  const node = new RegistryProcess(port, [], nodeArgs);
  const nodes = [node];
  const giveUp = (): void => {
    void Promise.all(nodes.map((each) => each.stop())).finally(() => process.exit(130));
  };
  process.once('SIGINT', giveUp);
  try {
    await node.ready();
    const instances = benchInstances(sizes.instances, sizes.apps);
    await node.fill(instances);
    print(await measureRenewals(node, instances, sizes));
    print(await measureStart(node, otherPort, nodes, sizes));
    const { ofNode, ofBareServer } = await measurePollDelays(node, sizes);
    print(`${count(sizes.pollers)} pollers are told of a change within ${percentiles(ofNode)}`);
    print(`a bare server that only writes the same answer to as many sockets takes ${percentiles(ofBareServer)}`);
  } finally {
    process.off('SIGINT', giveUp);
    await Promise.all(nodes.map((each) => each.stop()));
  }
}

/** Renewals at the rate that so many instances make, evenly spread. */
async function measureRenewals(
  node: RegistryProcess,
  instances: readonly BenchInstance[],
  { apps, renewSeconds }: DiscoverySizes,
): Promise<string> {
  const clients = await Promise.all(
    Array.from({ length: Math.min(renewConnections, instances.length) }, () => RawClient.open(node.address)),
  );
  const requests = instances.map((instance) => postRequest('renew', idForm(instance)));
  const free = [...clients];
  const perSecond = instances.length / renewIntervalSeconds;
  const before = node.usage.cpuSeconds;
  const startMs = performance.now();
  let sent = 0;
  let answered = 0;
  for (let seconds = 0; seconds < renewSeconds; seconds = (performance.now() - startMs) / 1_000) {
    while (sent < seconds * perSecond && free.length > 0) {
      const client = free.pop() as RawClient;
      client.send(requests[sent % requests.length] as string, () => {
        answered += 1;
        free.push(client);
      });
      sent += 1;
    }
    await new Promise((resolve) => setTimeout(resolve, 5));
  }
  const seconds = (performance.now() - startMs) / 1_000;
  const { cpuSeconds, peakBytes } = node.usage;
  for (const client of clients) client.close();
  const core = (cpuSeconds - before) / seconds;
  return (
    `${count(instances.length)} instances in ${count(apps)} apps renew every ${renewIntervalSeconds} s: ` +
    `${count(answered / seconds)} renewals/s take ${(100 * core).toFixed(1)} % of a core, ` +
    `${((1e6 * (cpuSeconds - before)) / answered).toFixed(0)} µs each; at most ${count(peakBytes / 1024 ** 2)} MiB`
  );
}

/** A node that starts beside one that is full: from the start of its process until it answers reads. */
async function measureStart(
  full: RegistryProcess,
  port: number,
  nodes: RegistryProcess[],
  { instances }: DiscoverySizes,
): Promise<string> {
  const startMs = performance.now();
  const node = new RegistryProcess(port, [full.address]);
  nodes.push(node);
  await node.ready();
  const readyMs = performance.now() - startMs;
  const status = (await (await fetch(`http://${node.address}/status`)).json()) as { readonly instances: number };
  await node.stop();
  if (status.instances < instances) throw new Error(`the node was ready with ${status.instances} instances`);
  return `a node that starts beside a peer with ${count(instances)} instances is ready after ${(readyMs / 1_000).toFixed(1)} s`;
}

function percentiles(delaysMs: readonly number[]): string {
  const sorted = [...delaysMs].sort((left, right) => left - right);
  const at = (share: number): string => (sorted[Math.floor(share * (sorted.length - 1))] ?? 0).toFixed(0);
  return `${at(0.5)} ms (p50), ${at(0.99)} ms (p99), ${at(1)} ms (all)`;
}

function count(value: number): string {
  return Math.round(value).toLocaleString('en');
}
