import type { ServerResponse } from 'node:http';
import type { Runtime } from '@flotilla/runtime';
import { aliveIntervalMs } from '../api/live.ts';
import type { LiveFeed } from './live-feed.ts';
import { pageHeaders } from './page-files.ts';

/**
 * Streams topics as server-sent events: the event's name is the topic, its data are the JSON. `failure` tells why a topic cannot be read
 * now, or with an empty message that it can be read again. A slow reader skips values and gets the newest.
 */
export function streamLive(feeds: readonly LiveFeed[], response: ServerResponse, { timers }: Runtime): void {
  response.writeHead(200, {
    ...pageHeaders,
    'content-type': 'text/event-stream; charset=utf-8',
    'cache-control': 'no-store',
    // Tells nginx to pass each event on at once.
    'x-accel-buffering': 'no',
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
  const signs = timers.every(aliveIntervalMs, () => {
    if (!response.writableNeedDrain) response.write('event: alive\ndata: {}\n\n');
  });
  response.on('drain', () => {
    for (const feed of feeds) feed.catchUp(viewer);
  });
  response.once('close', () => {
    signs.cancel();
    for (const leave of leaveAll) leave();
  });
}
