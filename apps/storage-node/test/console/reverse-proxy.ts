import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

/** A reverse proxy that serves a node under a prefix, for the length of a test. */
export interface ReverseProxy {
  readonly url: string;
  /** The requests that lay outside the prefix. */
  readonly missed: readonly string[];
  /** The paths of the POST requests that were passed on. */
  readonly changes: readonly string[];
  /** While this is set, the node gets each change, but the browser's connection breaks before the answer is whole. */
  losesAnswers: boolean;
  /** The node's answers to changes wait for this. */
  delay: Promise<void> | undefined;
}

/** Starts a proxy that answers with an error page of its own while its node is away, as nginx does. */
export async function startReverseProxy(nodeUrl: string): Promise<ReverseProxy> {
  const prefix = '/flotilla';
  const [missed, changes]: [string[], string[]] = [[], []];
  const server = createServer((asked, answer) => {
    const { headers, method, url = '' } = asked;
    if (!url.startsWith(`${prefix}/`)) missed.push(url);
    const path = url.replace(prefix, '');
    if (method === 'POST') changes.push(path);
    const forwarded = request(nodeUrl + path, { headers, method, agent: false }, async (given) => {
      given.on('error', () => answer.destroy());
      if (method === 'POST') await proxy.delay;
      answer.writeHead(given.statusCode ?? 502, given.headers);
      if (method === 'POST' && proxy.losesAnswers) answer.write('{', () => answer.destroy());
      else given.pipe(answer);
    });
    forwarded.on('error', () => {
      if (answer.headersSent) answer.destroy();
      else answer.writeHead(502, { 'content-type': 'text/html' }).end('<h1>502 Bad Gateway</h1>');
    });
    answer.once('close', () => forwarded.destroy());
    asked.pipe(forwarded);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`;
  const proxy: ReverseProxy = { url, missed, changes, losesAnswers: false, delay: undefined };
  return proxy;
}
