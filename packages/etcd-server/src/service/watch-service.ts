import { etcdserverpb } from '@flotilla/protocol';
import { type ServedMethod, streamed } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';
import { WatchStream } from './watch-stream.ts';

/** The interval of progress notifications on an idle watch that asked for them. Source: etcd. */
const defaultProgressIntervalMs = 600_000;

/** etcd's service `Watch`. */
export function createWatchService(
  context: ServiceContext,
  runtime: Runtime,
  progressIntervalMs = defaultProgressIntervalMs,
): ServedMethod[] {
  const calls = new MachineCalls(context);
  return [
    streamed(etcdserverpb.Watch.watch, async (stream) => {
      const watches = new WatchStream({ ...context, calls, stream, runtime, progressIntervalMs });
      try {
        for await (const request of stream.requests) await watches.handle(request);
        // A client that has sent its last request still wants to hear.
        await watches.ended();
      } finally {
        watches.close();
      }
    }),
  ];
}
