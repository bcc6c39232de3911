import type { ServerResponse } from 'node:http';
import type { Runtime } from '@flotilla/runtime';
import type { LiveFeed } from './live-feed.ts';
import { pageHeaders } from './page-files.ts';

/** The interval of keep-alive comments: proxies may cut a connection that is silent for longer. */
const signOfLifeMs = 15_000;

/**
 * Sends a page what it shows, as server-sent events: the event is the topic, its data are the JSON. `failure` tells why a
 * topic cannot be read now, or with an empty message that it can be again. A page that reads slowly gets the newest, and not all that was between.
 */
export function streamLive(feeds: readonly LiveFeed[], response: ServerResponse, { timers }: Runtime): void {
  response.writeHead(200, {
    ...pageHeaders,
    'content-type': 'text/event-stream; charset=utf-8',
    'cache-control': 'no-store',
  });
  response.write('retry: 1000\n\n');
  const viewer = {
    send: (topic: string, json: string): void => {
      response.write(`event: ${topic}\ndata: ${json}\n\n`);
    },
    get isBusy(): boolean {
      return response.writableNeedDrain;
    },
  };
  const leaveAll = feeds.map((feed) => feed.watch(viewer));
  const signs = timers.every(signOfLifeMs, () => {
    if (!response.writableNeedDrain) response.write(': still here\n\n');
  });
  response.once('close', () => {
    signs.cancel();
    for (const leave of leaveAll) leave();
  });
}
