import { type ChildProcess, spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { askToStop } from '@flotilla/program';

/** A node of the playground. */
interface PlaygroundNode {
  readonly zone: string;
  readonly hostname: string;
  readonly address: string;
}

const zones = ['zone01', 'zone02'] as const;
const nodesPerZone = 3;
const firstPort = 7171;
/** The delay before a dead node is restarted: long enough to watch the other nodes work without it. */
const restartMs = 15_000;

/** The output stream of the playground. */
export interface PlaygroundOutput {
  write(text: string): void;
}

/**
 * Runs two zones of three nodes as separate processes on loopback, and restarts a dead node after a delay. Returns a function that stops
 * all nodes.
 */
export function startPlayground({ write }: PlaygroundOutput): () => Promise<void> {
  const nodes = planNodes();
  const children = new Map<string, ChildProcess>();
  let isOver = false;
  const start = (node: PlaygroundNode): void => {
    if (isOver) return;
    const child = spawn(process.execPath, argumentsOf(node, nodes), {
      detached: true,
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    child.stderr?.on('data', (text: Buffer) => write(`${node.hostname} │ ${text}`));
    children.set(node.hostname, child);
    child.once('exit', (code, signal) => {
      children.delete(node.hostname);
      if (isOver) return;
      write(`${node.hostname} has ended (${signal ?? code}); it comes back in ${restartMs / 1000} s\n`);
      setTimeout(() => {
        start(node);
        if (!isOver) write(`${node.hostname} is back, pid ${children.get(node.hostname)?.pid}\n`);
      }, restartMs).unref();
    });
  };
  for (const node of nodes) start(node);
  write(welcome(nodes, (hostname) => children.get(hostname)?.pid));
  return async () => {
    isOver = true;
    await Promise.all([...children.values()].map(endOf));
  };
}

function planNodes(): PlaygroundNode[] {
  return zones.flatMap((zone, row) =>
    Array.from({ length: nodesPerZone }, (_, index) => {
      const hostname = `${zone}-${index + 1}`;
      return { zone, hostname, address: `127.0.0.1:${firstPort + 10 * row + index}` };
    }),
  );
}

function argumentsOf({ zone, hostname, address }: PlaygroundNode, all: readonly PlaygroundNode[]): string[] {
  const addressesIn = (wanted: string): string =>
    all.flatMap((node) => (node.zone === wanted ? node.address : [])).join(',');
  const others = zones.filter((each) => each !== zone).map((each) => `${each}=${addressesIn(each)}`);
  return [
    fileURLToPath(new URL('../bin/flotilla-discovery.js', import.meta.url)),
    ...['--listen', address, '--zone', zone, '--hostname', hostname, '--env', 'dev'],
    ...['--node', addressesIn(zone), '--zones', others.join(';'), '--log-level', 'error'],
  ];
}

function endOf(child: ChildProcess): Promise<void> {
  return new Promise((resolve) => {
    child.once('exit', () => resolve());
    askToStop(child);
  });
}

function welcome(nodes: readonly PlaygroundNode[], pidOf: (hostname: string) => number | undefined): string {
  const rows = nodes.map(({ hostname, address }) => `  ${hostname}   http://${address}/   pid ${pidOf(hostname)}`);
  return [
    'Two zones of three nodes are starting:',
    ...rows,
    '',
    'Try in another terminal:',
    '  npx flotilla discovery register shop.cart cart-1 127.0.0.1:9000',
    '  npx flotilla discovery --registry 127.0.0.1:7183 instances shop.cart   # known in the other zone, too',
    `  ${process.platform === 'win32' ? 'taskkill /f /pid' : 'kill -9'} ${pidOf('zone01-1')}   # the others go on; it catches up when it is back`,
    '',
    'Ctrl-C stops them all.',
    '',
  ].join('\n');
}
