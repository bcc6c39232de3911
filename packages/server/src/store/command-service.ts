import { flotillapb } from '@flotilla/protocol';
import { RequestError } from '@flotilla/rpc';
import { checkNamedCluster, type GrpcService, type ServiceStream, serveMessages } from '@flotilla/rpc/server';
import { whenAborted } from '@flotilla/runtime';
import { callerOf } from '../access/caller.ts';
import { servedCommandsPartsOf } from './command-runner.ts';
import { ServedCommands } from './served-commands.ts';
import type { TinyKvServiceOptions } from './tinykv-service.ts';

type Call = ServiceStream<flotillapb.CommandAnswerBatch>;

/**
 * The service `flotillapb.Commands` of one store: raw calls and those of machines, many at a time over one stream. For clients that do
 * not know `createCommandProtocol`, which carries the same more cheaply.
 */
export function createCommandService(options: TinyKvServiceOptions): GrpcService {
  const { store } = options;
  const parts = servedCommandsPartsOf(options);
  const streams = new Set<ServedCommands>();
  let isDraining = false;
  const serve = async (call: Call): Promise<void> => {
    checkNamedCluster(call.namedCluster, store.clusterId);
    // Of all statuses, this one tells the caller that nothing was begun.
    if (isDraining) throw new RequestError('failedPrecondition', 'the store is shutting down');
    const outcome = Promise.withResolvers<void>();
    let pause: PromiseWithResolvers<void> | undefined;
    let isFull = false;
    const resume = (): void => {
      pause?.resolve();
      pause = undefined;
    };
    const drained = (): void => {
      isFull = false;
      stream.drained();
    };
    const answers = {
      address: call.address,
      write(batch: flotillapb.CommandAnswerBatch): boolean {
        const room = call.send(batch);
        if (call.isFull && !isFull) void room.then(drained);
        isFull ||= call.isFull;
        return !isFull;
      },
      isPaused: () => pause !== undefined,
      pause() {
        pause ??= Promise.withResolvers();
      },
      resume,
      end: () => outcome.resolve(),
      fail: (error: unknown) => outcome.reject(error),
    };
    const stream = new ServedCommands(answers, parts, callerOf(call), () => streams.delete(stream));
    const read = async (): Promise<void> => {
      for await (const bytes of call.requests) {
        stream.take(bytes);
        while (pause !== undefined) await pause.promise;
      }
      stream.ended();
    };
    streams.add(stream);
    whenAborted(call.signal, () => outcome.resolve());
    read().catch(outcome.reject);
    await outcome.promise.finally(() => {
      stream.closed();
      resume();
    });
  };
  return {
    methods: [serveMessages(flotillapb.Commands.run, serve)],
    drain() {
      isDraining = true;
      for (const stream of streams) stream.drain();
    },
  };
}
