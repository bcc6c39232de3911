import { createServer, type Server } from 'node:net';

/** Below where systems take ports for outgoing connections, which could otherwise take one between its finding and its use. */
const lowest = 12_000;
const highest = 31_000;

/** Tests run side by side, and the port of a killed node is free until it starts again. So each process keeps to a block of its own. */
const blockPorts = 200;
const blocks = (highest - lowest) / blockPorts;

/** The first port of this process's block. */
let ownBlock: Promise<number> | undefined;
/** The number of ports that this process has looked at in its block. */
let looks = 0;

/**
 * Ports of the loopback interface that nobody listens on. All are held at once before any is given away, so that one call
 * never names a port twice.
 */
export async function findFreePorts(count: number): Promise<number[]> {
  const held: Server[] = [];
  const ports: number[] = [];
  try {
    while (ports.length < count) {
      const server = createServer();
      const port = await nextCandidate();
      if (!(await tryListen(server, port))) continue;
      held.push(server);
      ports.push(port);
    }
    return ports;
  } finally {
    await Promise.all(held.map(close));
  }
}

/** The first of `count` ports in a row that this process has not looked at yet. */
async function nextCandidate(count = 1): Promise<number> {
  if (ownBlock === undefined || looks + count >= blockPorts) {
    ownBlock = reserveBlock();
    looks = 0;
  }
  const offset = looks + 1;
  looks += count;
  return (await ownBlock) + offset;
}

/** A process holds a block by listening on its first port until the process ends. */
async function reserveBlock(): Promise<number> {
  for (let step = 0; step < blocks; step += 1) {
    const first = lowest + ((process.pid + step) % blocks) * blockPorts;
    if (await tryListen(createServer().unref(), first)) return first;
  }
  throw new Error(`the ports from ${lowest} to ${highest} are all taken by tests`);
}

/** Resolves with false when the port is in use. */
async function tryListen(server: Server, port: number): Promise<boolean> {
  try {
    await listen(server, port);
    return true;
  } catch (error) {
    // Windows answers EACCES for the ranges of ports that Hyper-V has reserved.
    if (['EADDRINUSE', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) return false;
    throw error;
  }
}

/** A port such that it and the ones at `offsets` above it are free. */
export async function findFreeBase(offsets: readonly number[]): Promise<number> {
  for (;;) {
    const base = await nextCandidate(Math.max(0, ...offsets) + 1);
    const servers = offsets.map(() => createServer());
    try {
      await Promise.all(servers.map((server, position) => listen(server, base + offsets[position]!)));
      return base;
    } catch {
      // One of them is taken: another base may be free.
    } finally {
      await Promise.all(servers.map(close));
    }
  }
}

function listen(server: Server, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, '127.0.0.1', resolve);
  });
}

/** Closing one that does not listen is no failure here. */
function close(server: Server): Promise<void> {
  return new Promise((resolve) => server.close(() => resolve()));
}
