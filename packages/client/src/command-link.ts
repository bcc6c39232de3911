import { commandOpening, encodeFrame, flotillapb } from '@flotilla/protocol';
import { maxReceivedBytes, openFramedConnection } from '@flotilla/rpc';
import type { Runtime } from '@flotilla/runtime';
import { hostOf, portOf } from '@flotilla/runtime';
import { type Client, type ClientDuplexStream, type Metadata, type ServiceError, status } from '@grpc/grpc-js';
import { failedOutcome } from './call-failure.ts';
import type { RawClientConfig } from './config.ts';
import type { AttemptFailure } from './store-channels.ts';

/** A connection that carries commands to one store, and their answers back. */
export interface CommandLink {
  /** Answers whether there is room for more: if not, `onDrain` tells when there is. */
  write(batch: flotillapb.CommandBatch): boolean;
  /** Sends nothing more; what was sent is still answered. */
  end(): void;
  /** Ends it at once. */
  close(): void;
}

/** The listener of a link. */
export interface CommandLinkEvents {
  readonly onAnswers: (batch: flotillapb.CommandAnswerBatch) => void;
  readonly onDrain: () => void;
  /** The link has ended. Tells what that means for commands without an answer: `unsupported` when the store takes none this way. */
  readonly onEnd: (failure: AttemptFailure | 'unsupported') => void;
}

/** The failure for a stream that the server has ended cleanly. */
const ended: AttemptFailure = { type: 'broken', cause: new Error('the store has ended the stream') };

/** A stream of `flotillapb.Commands`, which every store since the first release has. */
export function openGrpcCommandLink(client: Client, metadata: Metadata, events: CommandLinkEvents): CommandLink {
  const { path, requestSerialize, responseDeserialize } = flotillapb.Commands.run;
  const call: ClientDuplexStream<flotillapb.CommandBatch, flotillapb.CommandAnswerBatch> = client.makeBidiStreamRequest(
    path,
    requestSerialize,
    responseDeserialize,
    metadata,
  );
  call.on('data', events.onAnswers);
  call.on('drain', events.onDrain);
  call.on('error', (error: ServiceError) => {
    events.onEnd(error.code === status.UNIMPLEMENTED ? 'unsupported' : failedOutcome(error));
  });
  call.on('end', () => events.onEnd(ended));
  return { write: (batch) => call.write(batch), end: () => void call.end(), close: () => call.cancel() };
}

/** The options of a connection to a store. */
export interface OwnCommandLinkOptions {
  readonly address: string;
  readonly clusterId: number;
  readonly config: Pick<RawClientConfig, 'keepaliveTimeMs' | 'keepaliveTimeoutMs'>;
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'links' | 'timers'>;
  readonly signal: AbortSignal;
}

/**
 * A connection that carries commands alone, without what gRPC costs. Resolves with `undefined` when the store does not know it, or the caller
 * is known by a login.
 *
 * @throws when the store cannot be reached, refuses, or the signal aborts.
 */
export async function openOwnCommandLink(
  { address, clusterId, config, runtime, signal }: OwnCommandLinkOptions,
  events: CommandLinkEvents,
): Promise<CommandLink | undefined> {
  // A login comes with calls of gRPC.
  if (runtime.certificates?.place.login !== undefined) return undefined;
  const { keepaliveTimeMs, keepaliveTimeoutMs } = config;
  const place = { host: hostOf(address), port: portOf(address) };
  const keepalive = { keepaliveTimeMs, keepaliveTimeoutMs };
  const connection = await openFramedConnection(
    { ...place, opening: commandOpening, clusterId, maxFrameBytes: maxReceivedBytes, ...keepalive, runtime, signal },
    {
      onFrame: (payload) => events.onAnswers(flotillapb.CommandAnswerBatch.decode(payload)),
      onDrain: events.onDrain,
      onRetired: () => events.onAnswers({ answers: [], isDraining: true }),
      onEnd: (cause) => events.onEnd(cause === undefined ? ended : { type: 'broken', cause }),
    },
  );
  if (connection === undefined) return undefined;
  return {
    write: (batch) => connection.write(encodeFrame(flotillapb.CommandBatch, batch)),
    end: () => connection.end(),
    close: () => connection.close(),
  };
}
