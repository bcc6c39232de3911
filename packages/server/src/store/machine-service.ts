import { flotillapb } from '@flotilla/protocol';
import type { GrpcService } from '@flotilla/rpc/server';
import { createMachineCalls } from './machine-calls.ts';
import { ServedFollows } from './served-follows.ts';
import { ServedStreams } from './served-streams.ts';
import { callContextOf, serveStoreCalls, type TinyKvServiceOptions } from './tinykv-service.ts';

/** The service `flotillapb.Machines` of one store. */
export function createMachineService(options: TinyKvServiceOptions): GrpcService {
  const { store, config } = options;
  const { Machines } = flotillapb;
  const context = callContextOf(options);
  const calls = createMachineCalls(store, config);
  const streams = new ServedStreams(context);
  const follows = new ServedFollows(calls, context, options.runtime.timers);
  const single = serveStoreCalls({ call: Machines.call }, options);
  return {
    methods: [
      ...single.methods,
      streams.serve(Machines.subscribe, (request) => calls.subscribe(request)),
      follows.serve(),
    ],
    drain: () => {
      streams.drain();
      follows.drain();
    },
  };
}
