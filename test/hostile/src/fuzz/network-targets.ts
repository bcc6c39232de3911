import { deepStrictEqual } from 'node:assert';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { FrameReader, textFrame } from '@flotilla/rpc';
import * as rpc from '@flotilla/rpc/server';
import { grpcHeaders, http2Frame, http2Opening } from '../http2-bytes.ts';
import { refusal, type Target } from './target.ts';

/** Both kinds of framing. The result must not depend on how the bytes were cut into chunks. */
export const frames: Target = {
  samples: () => [
    Buffer.concat([textFrame('7'), textFrame(''), textFrame('a payload')]),
    Buffer.concat([rpc.frameOf(Buffer.from('one')), rpc.frameOf(Buffer.alloc(0)), rpc.frameOf(Buffer.alloc(40, 1))]),
  ],
  run(input) {
    const read = (chunkBytes: number): string[] =>
      [ownFrames(), grpcFrames()].map((take) => {
        const payloads: Buffer[] = [];
        try {
          for (let at = 0; at < input.length; at += chunkBytes)
            payloads.push(...take(input.subarray(at, at + chunkBytes)));
          return `read ${payloads.map((payload) => payload.toString('hex')).join()}`;
        } catch (error) {
          return refusal(error, RangeError, rpc.FrameError);
        }
      });
    const whole = read(Math.min(input.length + 1, 65_536));
    deepStrictEqual(read(1 + (input.length % 7)), whole);
    return whole.map((outcome) => outcome.slice(0, 5)).join();
  },
};

function ownFrames(): (chunk: Buffer) => Buffer[] {
  const reader = new FrameReader(65_536);
  return (chunk) => {
    const payloads: Buffer[] = [];
    reader.read(chunk, (payload) => payloads.push(payload));
    return payloads;
  };
}

function grpcFrames(): (chunk: Buffer) => Buffer[] {
  const reader = new rpc.FrameReader(65_536);
  return (chunk) => reader.push(chunk);
}

/** The input is decoded twice, so that the second block meets the table that the first has made. */
export const hpack: Target = {
  samples: () => [
    grpcHeaders('/etcdserverpb.KV/Put', 0x40),
    // RFC 7541, C.4.1, behind a change of the table's size.
    Buffer.from('3fe11f828684418cf1e3c2e5f23a6ba0ab90f4ffbe', 'hex'),
  ],
  run(input) {
    const decoder = new rpc.HeaderDecoder();
    try {
      decoder.decode(input);
      decoder.decode(input);
      return 'decoded';
    } catch (error) {
      return refusal(error, rpc.HeaderError);
    }
  },
};

/** A connection from its first byte to an echo of each request. It may end only for a reason that names the client's mistake. */
export const http2: Target = {
  samples() {
    const headers = grpcHeaders('/echo', 0x40);
    const request = [http2Frame(1, 4, 1, headers), http2Frame(0, 1, 1, Buffer.from('data'))];
    const parted = [http2Frame(1, 0, 3, headers.subarray(0, 9)), http2Frame(9, 4, 3, headers.subarray(9))];
    const control = [
      http2Frame(4, 0, 0, Buffer.of(0, 4, 0, 0, 0, 2, 0, 1, 0, 0, 0, 0)),
      http2Frame(6, 0, 0, Buffer.alloc(8, 1)),
      http2Frame(0, 9, 3, Buffer.of(1, 7, 7, 7, 0)),
      http2Frame(8, 0, 3, Buffer.of(0, 0, 0, 9)),
      http2Frame(2, 0, 5, Buffer.of(0, 0, 0, 1, 9)),
      http2Frame(3, 0, 3, Buffer.of(0, 0, 0, 8)),
      http2Frame(7, 0, 0, Buffer.alloc(8)),
    ];
    return [Buffer.concat(request), Buffer.concat([...request, ...parted, ...control])];
  },
  async run(input) {
    const socket = memorySocket();
    const timers = { after: () => ({ cancel: () => {} }), defer: queueMicrotask };
    const errors: Error[] = [];
    new rpc.Http2Connection(socket, { timers, onStream: echo, onError: (error) => errors.push(error) });
    const half = input.length >> 1;
    for (const chunk of [http2Opening(), input.subarray(0, half), input.subarray(half)]) {
      if (chunk.length > 0) socket.push(chunk);
      await nextTurn();
    }
    socket.destroy();
    const [error] = errors;
    if (error instanceof TypeError || error instanceof RangeError) throw error;
    return error === undefined ? 'served' : refusal(error, Error);
  },
};

function echo(stream: rpc.Http2Stream): void {
  const chunks: Buffer[] = [];
  stream.onData = (chunk) => chunks.push(chunk);
  stream.onEnd = () => stream.respond(Buffer.concat(chunks));
}

/** A socket that gives what is pushed into it, and forgets what is written. */
function memorySocket(): Socket {
  const socket = new Duplex({ read() {}, write: (_chunk, _encoding, done) => done() });
  return Object.assign(socket, { destroySoon: () => socket.destroy(), setNoDelay: () => socket }) as unknown as Socket;
}
