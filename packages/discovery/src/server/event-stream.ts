import type { ServerResponse } from 'node:http';
import type { DiscoveryNode } from '../node/discovery-node.ts';
import type { PollRequest } from '../wire/discovery-request.ts';

const headers = { 'content-type': 'text/event-stream; charset=utf-8', 'cache-control': 'no-store' };

/**
 * Streams the answers of repeated `polls` as server-sent events on one connection. A poll without news becomes a comment, which serves as a
 * keep-alive.
 */
export function streamEvents(node: DiscoveryNode, first: PollRequest, response: ServerResponse): void {
  let request = first;
  let giveUp = (): void => {};
  const ask = (): void => {
    giveUp = node.submit(request, ({ status, body, latest }) => {
      if (response.destroyed) return;
      if (!response.headersSent) response.writeHead(status === 200 ? 200 : 503, headers);
      if (status !== 200) {
        // The node has just started, or ends: the browser or client comes back, to another node if it knows one.
        response.end();
        return;
      }
      const text = latest === undefined ? ': nothing new\n\n' : `data: ${String(body)}\n\n`;
      const apps = request.apps.map(({ appid, known }) => ({ appid, known: latest?.get(appid) ?? known }));
      request = { ...request, apps };
      // The next question waits for a slow reader, who then gets the newest list and not all between.
      if (response.write(text)) ask();
      else response.once('drain', ask);
    });
  };
  response.once('close', () => giveUp());
  if (node.status().isReadable) {
    // The first event may be a whole hold away, and a client counts as connected only once it has the head.
    response.writeHead(200, headers).flushHeaders();
  }
  ask();
}
