import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { Connection } from '@flotilla/rpc';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import { onTestFinished } from 'vitest';
import { CommandStream } from '../src/command-stream.ts';
import { bytes } from './test-client.ts';

type Call = ServerDuplexStream<flotillapb.CommandBatch, flotillapb.CommandAnswerBatch>;

const { rawGet } = tinykvpb.TinyKv;
export const runtime = createSystemRuntime({ logger: silentLogger, seed: 1 });

/** A server that leaves everything to the test, and a stream to it. */
export async function start(offersCommands = true, whenSure?: () => Promise<unknown>) {
  const calls: Call[] = [];
  const batches: flotillapb.Command[][] = [];
  const notes: Omit<flotillapb.CommandBatch, 'commands'>[] = [];
  const server = new Server();
  if (offersCommands) {
    const run = (call: Call): void => {
      calls.push(call);
      call.on('error', () => {});
      call.on('data', ({ commands, ...note }: flotillapb.CommandBatch) => {
        if (commands.length > 0) batches.push([...commands]);
        notes.push(note);
      });
    };
    server.addService(flotillapb.Commands, { run });
  }
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync('127.0.0.1:0', ServerCredentials.createInsecure(), (error, bound) =>
      error === null ? resolve(bound) : reject(error),
    );
  });
  const patience = { connectTimeoutMs: 60_000, keepaliveTimeMs: 60_000, keepaliveTimeoutMs: 60_000 };
  const client = new Connection({ address: `127.0.0.1:${port}`, clusterId: 1, ...patience, runtime });
  const stream = new CommandStream(client, { ...runtime, links: { whenSure } as never }, patience.connectTimeoutMs);
  onTestFinished(() => {
    stream.close();
    client.close();
    server.forceShutdown();
  });
  return { stream, calls, batches, notes };
}

export function answer(command: flotillapb.Command, value: string): flotillapb.CommandAnswer {
  const response = rawGet.responseSerialize(kvrpcpb.RawGetResponse.create({ value: bytes(value) }));
  return flotillapb.CommandAnswer.create({ id: command.id, code: 0, details: '', response });
}
