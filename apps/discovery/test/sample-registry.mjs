// Two zones of two nodes with a few apps in them, for whoever looks at the page of a node.
import { spawn } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const bin = fileURLToPath(new URL('../bin/flotilla-discovery.js', import.meta.url));

const apps = [
  { appid: 'shop.cart', zones: ['shanghai', 'suzhou'], count: 3, metadata: { weight: '10', color: 'blue' } },
  { appid: 'shop.checkout', zones: ['shanghai'], count: 2, metadata: { weight: '20' } },
  { appid: 'shop.search', zones: ['shanghai', 'suzhou'], count: 4, metadata: {} },
  { appid: 'media.transcode', zones: ['suzhou'], count: 2, metadata: { cluster: 'gpu' } },
];

/** Resolves with the addresses of the nodes and a function that ends them. */
export async function startSampleRegistry(ports) {
  const [a, b, c, d] = ports.map((port) => `127.0.0.1:${port}`);
  const nodes = [
    ['shanghai', 'disc-1', a, `${a},${b}`, `suzhou=${c},${d}`],
    ['shanghai', 'disc-2', b, `${a},${b}`, `suzhou=${c},${d}`],
    ['suzhou', 'disc-3', c, `${c},${d}`, `shanghai=${a},${b}`],
    ['suzhou', 'disc-4', d, `${c},${d}`, `shanghai=${a},${b}`],
  ];
  const children = nodes.map(([zone, hostname, listen, node, zones]) => {
    const options = { listen, zone, hostname, node, zones, region: 'east', env: 'prod', 'log-level': 'error' };
    const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, value]);
    return spawn(process.execPath, [bin, ...args], { stdio: ['ignore', 'inherit', 'inherit'] });
  });
  const stop = async () => {
    await Promise.all(children.map(endOf));
  };
  try {
    for (const address of [a, b, c, d]) await until(async () => (await fetch(`http://${address}/readyz`)).ok);
  } catch (error) {
    await stop();
    throw error;
  }
  for (const { appid, zones, count, metadata } of apps) {
    for (const zone of zones)
      for (let index = 1; index <= count; index += 1) await register(a, { appid, zone, index, metadata });
  }
  return { addresses: [a, b, c, d], children, stop };
}

function endOf(child) {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) resolve();
    child.once('exit', resolve).kill('SIGTERM');
  });
}

async function register(address, { appid, zone, index, metadata }) {
  const name = appid.split('.')[1];
  await write(address, 'register', {
    ...{ env: 'prod', region: 'east', zone, appid, hostname: `${name}-${zone.slice(0, 2)}-${index}`, version: '2.4.1' },
    ...{ status: '1', addrs: `grpc://10.0.${zone.length}.${index}:9000`, metadata: JSON.stringify(metadata) },
  });
}

/** Sends a form to a node; resolves with its answer. */
export async function write(address, name, form) {
  const response = await fetch(`http://${address}/discovery/${name}`, {
    method: 'POST',
    body: new URLSearchParams(form),
  });
  return response.json();
}

/** Repeats a check until it holds, for 110 seconds at most. */
export async function until(check) {
  const end = performance.now() + 110_000;
  for (;;) {
    if (await check().catch(() => false)) return;
    if (performance.now() > end) throw new Error(`still not so after 110 s: ${check}`);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}
