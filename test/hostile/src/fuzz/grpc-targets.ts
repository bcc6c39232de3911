import { equal } from 'node:assert';
import { setImmediate as nextTurn } from 'node:timers/promises';
import {
  GrpcSession,
  refuseUnknown,
  type ServiceStream,
  serveBoundMethod,
  serveMessages,
  serveStreamMethod,
} from '@flotilla/rpc/server';
import { silentLogger } from '@flotilla/runtime';
import { grpcHeaders, hpackFields, http2Opening } from '../http2-bytes.ts';
import { framesOf, pick, ScriptedPeer, type Step, scriptOf, stepsOf } from './frame-script.ts';
import type { Target } from './target.ts';

const maxMessageBytes = 64 * 1024;
const paths = ['/single', '/paced', '/join', '/spell', '/each', '/unknown'];
const same = (bytes: Buffer): Buffer => bytes;

/** Plays a script. `own` does what a step of that kind means for the connection under test. */
async function play(
  peer: ScriptedPeer,
  input: Buffer,
  blockOf: (step: Step) => Buffer,
  own: (step: Step) => void,
): Promise<void> {
  for (const step of stepsOf(input)) {
    peer.take(step, framesOf(step, blockOf));
    if (step.kind === 'own') own(step);
    if (step.kind === 'turn' || step.second % 2 === 0) await nextTurn();
    peer.check();
  }
  await nextTurn();
  peer.check();
  peer.socket.destroy();
  await nextTurn();
}

/** The server, with a method of each kind. Each call that it begins has to end with its connection, and to give back its budget. */
export const grpcServer: Target = {
  samples: () => [
    scriptOf(
      ['headers', 1, 0],
      ['lastData', 1],
      ['headers', 3, 1],
      ['lastData', 3, 2],
      ['window', 0, 6],
      ['window', 3, 6],
      ['ping'],
    ),
    scriptOf(
      ['headers', 1, 4, 2],
      ['data', 1, 2, 70],
      ['stall'],
      ['settings', 0, 2, 6],
      ['timers'],
      ['stall'],
      ['lastData', 1, 3],
    ),
    scriptOf(
      ['splitHeaders', 1, 3, 9],
      ['lastData', 1],
      ['headers', 3, 2, 1],
      ['data', 3],
      ['own'],
      ['lastHeaders', 5],
      ['reset', 3],
    ),
    scriptOf(
      ['headers', 1, 1, 1],
      ['headers', 3, 4],
      ['settings', 0, 0, 0],
      ['lastData', 1],
      ['goAway'],
      ['data', 3],
      ['timers'],
    ),
  ],
  async run(input) {
    const peer = new ScriptedPeer();
    let open = 0;
    const options = { maxStreams: 8, logger: silentLogger, timers: peer.timers };
    const session = new GrpcSession(peer.socket, options, (own) => (stream, path) => {
      open += 1;
      stream.whenClosed(() => {
        open -= 1;
      });
      const handled = handlers[path];
      const answer = async (request: Buffer) => Buffer.alloc(path === '/paced' ? 300_000 : request.length);
      if (path === '/unknown' || !paths.includes(path)) refuseUnknown(stream, path);
      else if (handled === undefined)
        serveBoundMethod(own, stream, { isPaced: path === '/paced', answer }, maxMessageBytes);
      else {
        const method = { path, response: { encode: same }, ...handled } as never;
        void serveStreamMethod(own, stream, serveMessages(method, handled.serve), maxMessageBytes, () => {});
      }
    });
    peer.socket.push(http2Opening());
    const more = [{}, { 'grpc-timeout': '1S' }, { 'grpc-encoding': 'gzip' }, { te: 'nothing' }];
    const blockOf = ({ first, second }: Step): Buffer =>
      Buffer.concat([grpcHeaders(pick(paths, first), first > 127 ? 0x40 : 0), hpackFields(pick(more, second))]);
    await play(peer, input, blockOf, () => session.connection.close());
    equal(open, 0, 'a call has outlasted its connection');
    return [...peer.words].sort().join();
  },
};

interface Handled {
  readonly requestStream: boolean;
  readonly responseStream: boolean;
  serve(stream: ServiceStream<Buffer>): Promise<void>;
}

const handlers: Readonly<Record<string, Handled>> = {
  '/join': {
    requestStream: true,
    responseStream: false,
    async serve({ requests, send }) {
      await Array.fromAsync(requests);
      await send(Buffer.alloc(70_000));
    },
  },
  '/spell': {
    requestStream: false,
    responseStream: true,
    async serve({ requests, send }) {
      await Array.fromAsync(requests);
      for (let count = 0; count < 20; count += 1) void send(Buffer.alloc(9_000));
    },
  },
  '/each': {
    requestStream: true,
    responseStream: true,
    async serve({ requests, send }) {
      for await (const request of requests) await send(request);
    },
  },
};
