import type { Socket } from 'node:net';
import { commandOpening, encodeFrame, flotillapb } from '@flotilla/protocol';
import type { PortProtocol } from '@flotilla/rpc/server';
import { createFramedProtocol } from '@flotilla/rpc/server';
import { AccessList, type Identity, onRetired } from '@flotilla/security';
import { CallGuard } from '../access/call-guard.ts';
import { servedCommandsPartsOf } from './command-runner.ts';
import { ServedCommands } from './served-commands.ts';
import type { TinyKvServiceOptions } from './tinykv-service.ts';

/** The options of `createCommandProtocol`. */
export interface CommandProtocolOptions extends TinyKvServiceOptions {
  /** Users' permissions on a port with certificates. By default only nodes and root have any. */
  readonly access?: AccessList | undefined;
}

/**
 * What `createCommandService` serves, over connections without gRPC: frames of `flotillapb.CommandBatch` come, frames of
 * `flotillapb.CommandAnswerBatch` go. For `protocols` of `startGrpcServer`.
 */
export function createCommandProtocol(options: CommandProtocolOptions): PortProtocol {
  const { config, runtime, store } = options;
  const access = runtime.certificates === undefined ? undefined : (options.access ?? new AccessList());
  const guard = new CallGuard({ access, logger: runtime.logger, nowMs: () => runtime.clock.wallMs() });
  const parts = servedCommandsPartsOf(options);
  const streams = new Set<ServedCommands>();
  let isDraining = false;
  let drained = (): void => {};
  const accept = (socket: Socket, _named: string, identity?: Identity): ((payload: Buffer) => void) => {
    // The sender ends first, and still waits for answers.
    socket.allowHalfOpen = true;
    const answers = {
      address: `${socket.remoteAddress}:${socket.remotePort}`,
      write: (batch: flotillapb.CommandAnswerBatch) => socket.write(encodeFrame(flotillapb.CommandAnswerBatch, batch)),
      isPaused: () => socket.isPaused(),
      pause: () => void socket.pause(),
      resume: () => void socket.resume(),
      end: () => void socket.end(),
      fail: () => void socket.destroy(),
    };
    const stream = new ServedCommands(answers, parts, guard.callerWith(identity), () => {
      streams.delete(stream);
      if (isDraining && streams.size === 0) drained();
    });
    streams.add(stream);
    socket.on('end', () => stream.ended());
    socket.on('drain', () => stream.drained());
    socket.on('close', () => stream.closed());
    if (isDraining) stream.drain();
    const drain = (): void => stream.drain();
    onRetired(socket, drain, drain);
    return (payload) => stream.take(payload);
  };
  const protocol = createFramedProtocol({
    name: 'commands',
    opening: commandOpening,
    clusterId: store.clusterId,
    maxMessageBytes: config.maxMessageBytes,
    runtime,
    accept,
  });
  return {
    ...protocol,
    isForClients: true,
    shutDown: (timeoutMs, signal) =>
      protocol.closeAfter(
        timeoutMs,
        (end) => {
          isDraining = true;
          drained = end;
          if (streams.size === 0) drained();
          for (const stream of streams) stream.drain();
        },
        signal,
      ),
  };
}
