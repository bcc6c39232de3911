// Changed bytes seldom get past the first frames of HTTP/2. So these targets read their input as a script: each step of four bytes stands for
// a frame that is well formed, in whatever state the connection is, or for an event such as a timer. Only a step `raw` brings other bytes.
import { ok } from 'node:assert';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { gzipSync } from 'node:zlib';
import { frameOf, HeaderDecoder } from '@flotilla/rpc/server';
import type { Timers } from '@flotilla/runtime';
import { http2Frame } from '../http2-bytes.ts';

/** The kinds of steps. The first byte of a step chooses one, the second a stream, and the other two are the step's own. */
export const steps = [
  ...['headers', 'lastHeaders', 'splitHeaders', 'data', 'lastData', 'reset', 'window', 'settings', 'ping', 'goAway'],
  ...['raw', 'timers', 'turn', 'stall', 'own'],
] as const;

/** One step of a script. */
export interface Step {
  readonly kind: (typeof steps)[number];
  readonly stream: number;
  readonly first: number;
  readonly second: number;
  /** The input behind the step. */
  readonly rest: Buffer;
}

const mostSteps = 400;
const sizes = [0, 1, 5, 100, 16_384, 65_535, 1 << 20, 0x7fff_ffff];
const bomb = Buffer.concat([Buffer.of(1), frameOf(gzipSync(Buffer.alloc(1 << 20))).subarray(1)]);
const payloads = [
  ...[frameOf(Buffer.from('a message')), frameOf(Buffer.alloc(0)), frameOf(Buffer.alloc(16_000, 1)), bomb],
  ...[
    frameOf(Buffer.from('the start'), 40),
    frameOf(Buffer.alloc(0), 1 << 30),
    frameOf(Buffer.of(0xff)),
    Buffer.alloc(0),
  ],
];

/** The bytes of a script. */
export function scriptOf(
  ...script: readonly (readonly [Step['kind'], stream?: number, first?: number, second?: number])[]
): Buffer {
  return Buffer.from(
    script.flatMap(([kind, stream = 1, first = 0, second = 0]) => [steps.indexOf(kind), stream, first, second]),
  );
}

/** The steps of an input. */
export function stepsOf(input: Buffer): Step[] {
  return Array.from({ length: Math.min(input.length >> 2, mostSteps) }, (_, position) => {
    const [kind = 0, stream = 0, first = 0, second = 0] = input.subarray(4 * position);
    return { kind: pick(steps, kind), stream: stream % 32, first, second, rest: input.subarray(4 * position + 4) };
  });
}

/** The element that a byte of the script chooses. */
export function pick<T>(from: readonly T[], choice: number): T {
  return from[choice % from.length] as T;
}

/** The frames of a step; none for an event. */
export function framesOf(step: Step, blockOf: (step: Step) => Buffer): Buffer {
  const { first, kind, rest, second, stream } = step;
  const numbers = (...values: number[]): Buffer => Buffer.from(Uint32Array.from(values).buffer).swap32();
  switch (kind) {
    case 'headers':
    case 'lastHeaders':
      return http2Frame(1, kind === 'headers' ? 4 : 5, stream, blockOf(step));
    case 'splitHeaders': {
      const block = blockOf(step);
      return Buffer.concat([
        http2Frame(1, 0, stream, block.subarray(0, second)),
        http2Frame(9, 4, stream, block.subarray(second)),
      ]);
    }
    case 'data':
    case 'lastData': {
      const earlier = Array.from({ length: second % 80 }, () => http2Frame(0, 0, stream, pick(payloads, first)));
      return Buffer.concat([...earlier, http2Frame(0, kind === 'data' ? 0 : 1, stream, pick(payloads, first))]);
    }
    case 'reset':
      return http2Frame(3, 0, stream, numbers(first % 14));
    case 'window':
      return http2Frame(8, 0, stream, numbers(pick(sizes, first)));
    case 'settings':
      return http2Frame(4, 0, 0, numbers(pick([1, 3, 4, 4, 9], first), pick(sizes, second)).subarray(2));
    case 'ping':
      return http2Frame(6, first % 2, 0, Buffer.alloc(8));
    case 'goAway':
      return http2Frame(7, 0, 0, numbers(stream, first % 14));
    case 'raw':
      return rest.subarray(0, first);
    default:
      return Buffer.alloc(0);
  }
}

/** The peer of the connection under test, and its timers. It checks every frame that the connection writes. */
export class ScriptedPeer {
  readonly socket: Socket;
  readonly timers: Timers;
  /** The outcomes that the frames have shown. */
  readonly words = new Set<string>();
  readonly #armed = new Set<() => void>();
  readonly #headers = new HeaderDecoder();
  /** Streams on which the connection has sent its end or a reset. */
  readonly #ended = new Set<number>();
  #written: Buffer = Buffer.alloc(0);
  #window = 65_535;
  #knowsWindow = true;
  #stalled: (() => void)[] | undefined;

  constructor() {
    const socket = new Duplex({
      read() {},
      write: (chunk, _encoding, done) => {
        this.#written = Buffer.concat([this.#written, chunk]);
        if (this.#stalled === undefined) done();
        else this.#stalled.push(done);
      },
    });
    const more = { destroySoon: () => socket.end(() => socket.destroy()), ref() {}, unref() {}, bytesRead: 0 };
    this.socket = Object.assign(socket, more) as unknown as Socket;
    const after = (_delayMs: number, callback: () => void) => {
      const fire = (): void => callback();
      this.#armed.add(fire);
      return { cancel: () => this.#armed.delete(fire) };
    };
    this.timers = { after, every: after, defer: setImmediate, sleep: async () => {} };
  }

  /** Sends the frames of a step, or lets its event happen. */
  take(step: Step, frames: Buffer): void {
    if (step.kind === 'raw') this.#knowsWindow = false;
    if (step.kind === 'window' && step.stream === 0) this.#window += pick(sizes, step.first);
    if (step.kind === 'timers') for (const fire of [...this.#armed]) if (this.#armed.delete(fire)) fire();
    if (step.kind === 'stall') {
      const stalled = this.#stalled;
      this.#stalled = stalled === undefined ? [] : undefined;
      for (const done of stalled ?? []) done();
    }
    if (frames.length > 0) this.socket.push(frames);
  }

  /** Checks what was written since the last check. */
  check(): void {
    let rest = this.#written;
    for (
      ;
      rest.length >= 9 && rest.length >= 9 + rest.readUIntBE(0, 3);
      rest = rest.subarray(9 + rest.readUIntBE(0, 3))
    ) {
      this.#checkFrame(
        rest[3] as number,
        rest[4] as number,
        rest.readUInt32BE(5),
        rest.subarray(9, 9 + rest.readUIntBE(0, 3)),
      );
    }
    this.#written = rest;
  }

  #checkFrame(type: number, flags: number, stream: number, payload: Buffer): void {
    ok(payload.length <= 16_384, 'a frame is too long');
    if (type === 3 || type === 7) this.words.add(`${type}:${payload.readUInt32BE(type === 3 ? 0 : 4)}`);
    if (type === 3) this.#ended.add(stream);
    if (type > 1) return;
    ok(!this.#ended.has(stream), `a frame follows the end of stream ${stream}`);
    if ((flags & 1) !== 0) this.#ended.add(stream);
    if (type === 1) this.words.add(this.#headers.decode(payload).get('grpc-status') ?? '');
    else this.#window -= payload.length;
    ok(this.#window >= 0 || !this.#knowsWindow, "data go beyond the connection's window");
  }
}
