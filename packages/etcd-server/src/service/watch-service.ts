import { etcdserverpb } from '@flotilla/protocol';
import { type ServedMethod, streamed } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { MachineCalls, type ServiceContext } from '../machine/machine-calls.ts';
import { WatchStream } from './watch-stream.ts';

/** etcd's service `Watch`. */
export function createWatchService(context: ServiceContext, runtime: Runtime): ServedMethod[] {
  const calls = new MachineCalls(context);
  return [
    streamed(etcdserverpb.Watch.watch, async (stream) => {
      const watches = new WatchStream({ ...context, calls, stream, runtime });
      try {
        for await (const request of stream.requests) await watches.handle(request);
        // Who has said all still wants to hear.
        await new Promise<void>((resolve) => watches.whenGone(resolve));
      } finally {
        watches.close();
      }
    }),
  ];
}
