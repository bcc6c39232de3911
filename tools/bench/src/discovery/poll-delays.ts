import { fork } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { getRequest, postRequest, RawClient } from './raw-client.ts';
import { type RegistryProcess, registerForm } from './registry-process.ts';

/** The size of the poll measurement. */
export interface PollSizes {
  readonly pollers: number;
  readonly changes: number;
}

/** A server whose pollers are timed. */
interface PolledServer {
  readonly address: string;
  /** The current answer to a poll. */
  list(): Promise<string>;
  /** Resolves when the server holds the polls of all pollers. */
  holdsAll(): Promise<unknown>;
}

const appid = 'bench.polled';
const instances = Array.from({ length: 10 }, (_, index) => ({ appid, hostname: `polled-${index}` }));
/** Connections are opened in batches that fit the server's accept queue. */
const connectBatch = 500;

/**
 * Measures the time from the request that changes an app to the last byte of each poller's answer, in milliseconds: first at a node, then at
 * a bare server that only writes the node's answer to its sockets.
 */
export async function measurePollDelays(
  node: RegistryProcess,
  sizes: PollSizes,
): Promise<{ readonly ofNode: number[]; readonly ofBareServer: number[] }> {
  const { address } = node;
  await node.fill(instances);
  const list = async (): Promise<string> =>
    (await fetch(`http://${address}/discovery/polls?env=prod&appid=${appid}`)).text();
  const holdsAll = async (): Promise<void> => {
    while ((await pollsOf(node)) < sizes.pollers) await new Promise((resolve) => setTimeout(resolve, 20));
  };
  const ofNode = await delaysOf({ address, list, holdsAll }, sizes);
  return { ofNode, ofBareServer: await bareDelays(await list(), sizes) };
}

async function bareDelays(body: string, sizes: PollSizes): Promise<number[]> {
  // The path holds from `dist`, and from `src`, where tests run this module.
  const entry = fileURLToPath(new URL('../../dist/discovery/bare-server.js', import.meta.url));
  const child = fork(entry, [String(sizes.pollers), body], { execArgv: [] });
  const ended = new AbortController();
  child.once('exit', () => ended.abort(new Error('the bare server has ended')));
  const nextMessage = (): Promise<unknown[]> => once(child, 'message', { signal: ended.signal });
  try {
    const [port] = await nextMessage();
    return await delaysOf({ address: `127.0.0.1:${port}`, list: async () => body, holdsAll: nextMessage }, sizes);
  } finally {
    child.kill();
  }
}

async function delaysOf(server: PolledServer, { pollers, changes }: PollSizes): Promise<number[]> {
  const writer = await RawClient.open(server.address);
  const clients: RawClient[] = [];
  while (clients.length < pollers) {
    const length = Math.min(connectBatch, pollers - clients.length);
    clients.push(...(await Promise.all(Array.from({ length }, () => RawClient.open(server.address)))));
  }
  const delaysMs: number[] = [];
  for (let change = 1; change <= changes; change += 1) {
    const latest = /"latest_timestamp":(\d+)\}+$/.exec(await server.list())?.[1];
    let startMs = 0;
    const allTold = new Promise<void>((resolve) => {
      const onAnswer = (): void => {
        if (delaysMs.push(performance.now() - startMs) === change * pollers) resolve();
      };
      for (const [index, client] of clients.entries()) {
        const query = `env=prod&appid=${appid}&latest_timestamp=${latest}&hostname=poller-${index}`;
        client.send(getRequest(`polls?${query}`), onAnswer);
      }
    });
    await server.holdsAll();
    startMs = performance.now();
    writer.send(
      postRequest('register', registerForm({ appid, hostname: `polled-${change % instances.length}` })),
      () => {},
    );
    await allTold;
  }
  for (const client of [writer, ...clients]) client.close();
  return delaysMs;
}

async function pollsOf(node: RegistryProcess): Promise<number> {
  return ((await (await fetch(`http://${node.address}/status`)).json()) as { readonly polls: number }).polls;
}
