import { flotillapb } from '@flotilla/protocol';
import { type GrpcService, serveUnary, undecoded } from '@flotilla/rpc/server';
import { createMachineCalls } from './machine-calls.ts';
import { ServedFollows } from './served-follows.ts';
import { ServedStreams } from './served-streams.ts';
import { callContextOf, type TinyKvServiceOptions } from './tinykv-service.ts';

/** The service `flotillapb.Machines` of one store. */
export function createMachineService(options: TinyKvServiceOptions): GrpcService {
  const { store, config } = options;
  const { Machines } = flotillapb;
  const context = callContextOf(options);
  const calls = createMachineCalls(store, config);
  const streams = new ServedStreams(context);
  const follows = new ServedFollows(calls, context, options.runtime.timers);
  return {
    definition: {
      call: undecoded(Machines.call),
      subscribe: undecoded(Machines.subscribe),
      follow: undecoded(Machines.follow),
    },
    implementation: {
      call: serveUnary(Machines.call, context, (request) => calls.call(request)),
      subscribe: streams.serve(Machines.subscribe, (request) => calls.subscribe(request)),
      follow: follows.serve,
    },
    drain: () => {
      streams.drain();
      follows.drain();
    },
  };
}
