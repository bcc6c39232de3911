import { freePorts } from '../cluster/free-ports.ts';
import { UsageError } from '../cluster/options.ts';
import { getRequest, postRequest, RawClient } from './raw-client.ts';
import { type BenchInstance, benchInstances, idForm, RegistryProcess, registerForm } from './registry-process.ts';

/** The sizes of the measurements. */
export interface DiscoverySizes {
  readonly instances: number;
  readonly apps: number;
  readonly renewSeconds: number;
  readonly pollers: number;
  readonly changes: number;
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
  const [port = 0, otherPort = 0] = await freePorts(2);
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
    print(await measurePolls(node, sizes));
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

/** From the request that changes an app until the last byte of the answer to each poller. */
async function measurePolls(node: RegistryProcess, { pollers, changes }: DiscoverySizes): Promise<string> {
  const appid = 'bench.polled';
  const instances = Array.from({ length: 10 }, (_, index) => ({ appid, hostname: `polled-${index}` }));
  await node.fill(instances);
  const writer = await RawClient.open(node.address);
  const clients: RawClient[] = [];
  // So many at a time as a queue of connections takes.
  while (clients.length < pollers) {
    const batch = Array.from({ length: Math.min(500, pollers - clients.length) }, () => RawClient.open(node.address));
    clients.push(...(await Promise.all(batch)));
  }
  const delaysMs: number[] = [];
  for (let change = 0; change < changes; change += 1) {
    const latest = await latestOf(node, appid);
    let startMs = 0;
    let waiting = clients.length;
    let onAllTold = (): void => {};
    const allTold = new Promise<void>((resolve) => {
      onAllTold = resolve;
    });
    const onAnswer = (): void => {
      delaysMs.push(performance.now() - startMs);
      waiting -= 1;
      if (waiting === 0) onAllTold();
    };
    for (const [index, client] of clients.entries()) {
      const query = `env=prod&appid=${appid}&latest_timestamp=${latest}&hostname=poller-${index}`;
      client.send(getRequest(`polls?${query}`), onAnswer);
    }
    while ((await pollsOf(node)) < pollers) await new Promise((resolve) => setTimeout(resolve, 20));
    startMs = performance.now();
    writer.send(postRequest('register', registerForm(instances[change % instances.length] as BenchInstance)), () => {});
    await allTold;
  }
  for (const client of [writer, ...clients]) client.close();
  delaysMs.sort((left, right) => left - right);
  const at = (share: number): string => (delaysMs[Math.floor(share * (delaysMs.length - 1))] ?? 0).toFixed(0);
  return `${count(pollers)} pollers are told of a change within ${at(0.5)} ms (p50), ${at(0.99)} ms (p99), ${at(1)} ms (all)`;
}

async function latestOf(node: RegistryProcess, appid: string): Promise<string> {
  const response = await fetch(`http://${node.address}/discovery/fetch?env=prod&status=1&appid=${appid}`);
  return /"latest_timestamp":(\d+)\}\}$/.exec(await response.text())?.[1] ?? '0';
}

async function pollsOf(node: RegistryProcess): Promise<number> {
  return ((await (await fetch(`http://${node.address}/status`)).json()) as { readonly polls: number }).polls;
}

function count(value: number): string {
  return Math.round(value).toLocaleString('en');
}
