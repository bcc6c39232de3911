import { flotillapb } from '@flotilla/protocol';
import { RequestError, statusOf } from '@flotilla/rpc';
import { checkCluster, type GrpcService, headersOf, undecoded } from '@flotilla/rpc/server';
import type { ServerDuplexStream } from '@grpc/grpc-js';
import { callerOf } from '../access/caller.ts';
import { ServedCommands, servedCommandsPartsOf } from './served-commands.ts';
import type { TinyKvServiceOptions } from './tinykv-service.ts';

type Call = ServerDuplexStream<Buffer, flotillapb.CommandAnswerBatch>;

/**
 * The service `flotillapb.Commands` of one store: raw calls and those of machines, many at a time over one stream. For clients that do
 * not know `createCommandProtocol`, which carries the same more cheaply.
 */
export function createCommandService(options: TinyKvServiceOptions): GrpcService {
  const { store } = options;
  const parts = servedCommandsPartsOf(options);
  const method = flotillapb.Commands.run;
  const streams = new Set<ServedCommands>();
  let isDraining = false;
  const serve = (call: Call): void => {
    const answers = {
      address: call.getPeer(),
      write: (batch: flotillapb.CommandAnswerBatch) => call.write(batch),
      isPaused: () => call.isPaused(),
      pause: () => void call.pause(),
      resume: () => void call.resume(),
      end: () => void call.end(),
      fail: (status: object) => void call.emit('error', status),
    };
    const stream = new ServedCommands(answers, parts, callerOf(call), () => streams.delete(stream));
    streams.add(stream);
    call.on('data', (bytes: Buffer) => stream.take(bytes));
    call.on('end', () => stream.ended());
    call.on('drain', () => stream.drained());
    call.on('cancelled', () => stream.closed());
    call.on('close', () => stream.closed());
  };
  return {
    definition: { run: undecoded(method) },
    implementation: {
      run: (call: Call) => {
        // Without a listener, an error of a stream whose sender has gone would end the process.
        call.on('error', () => {});
        try {
          checkCluster(headersOf(call), store.clusterId);
          // Of all statuses, this one tells the caller that nothing was begun.
          if (isDraining) throw new RequestError('failedPrecondition', 'the store is shutting down');
        } catch (error) {
          call.emit('error', statusOf(error));
          return;
        }
        serve(call);
      },
    },
    drain() {
      isDraining = true;
      for (const stream of streams) stream.drain();
    },
  };
}
