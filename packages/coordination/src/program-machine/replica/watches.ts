import { machinepb } from '@flotilla/protocol';
import type { MachineSubscription } from '@flotilla/raftstore';
import { keyText } from '@flotilla/region';
import { type Clock, withOwnBytes } from '@flotilla/runtime';

const { Answer, Outcome } = machinepb;

/** A reader that is further behind skips to the newest answer. */
const maxUnread = { answers: 1_000, bytes: 4 * 1024 * 1024 };
/** A client leaves a stream that is silent for some seconds. */
const beatMs = 2_000;
const nothing = Answer.encode(Answer.create());

/** One query with one input, which is run once for all its readers. */
interface Watched {
  readonly request: machinepb.Request;
  readonly readers: Set<Reader>;
  latest: Uint8Array;
}

/** The watches that a replica serves. */
export class Watches {
  readonly #query: (request: machinepb.Request) => machinepb.Answer;
  readonly #clock: Clock;
  readonly #byInstance = new Map<string, Map<string, Watched>>();
  #beatAtMs = 0;

  constructor(query: (request: machinepb.Request) => machinepb.Answer, clock: Clock) {
    this.#query = query;
    this.#clock = clock;
  }

  /** The subscription has the present answer and then each changed one. It ends after an answer that is no result. */
  add(request: machinepb.Request): MachineSubscription {
    const answer = this.#query(request);
    if (answer.outcome !== Outcome.Done) return onlyAnswer(answer);
    const { id } = request;
    const { input, name } = request.calls[0] as machinepb.Call;
    const key = `${keyText(input)} ${name}`;
    const latest = Answer.encode(answer);
    const ofInstance = this.#byInstance.getOrInsertComputed(id, () => new Map());
    const watched = ofInstance.getOrInsertComputed(key, () => {
      return { request: withOwnBytes(request), readers: new Set(), latest };
    });
    const reader = new Reader(() => {
      watched.readers.delete(reader);
      if (watched.readers.size === 0) ofInstance.delete(key);
      if (ofInstance.size === 0) this.#byInstance.delete(id);
    });
    watched.readers.add(reader);
    reader.push(latest);
    return reader;
  }

  /** The state of an instance may have changed. */
  changed(id: string): void {
    for (const watched of this.#byInstance.get(id)?.values() ?? []) {
      const answer = this.#query(watched.request);
      const bytes = Answer.encode(answer);
      if (Buffer.compare(bytes, watched.latest) === 0) continue;
      watched.latest = bytes;
      for (const reader of watched.readers) {
        reader.push(bytes);
        if (answer.outcome !== Outcome.Done) reader.end();
      }
    }
  }

  allChanged(): void {
    for (const id of this.#byInstance.keys()) this.changed(id);
  }

  tick(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#beatAtMs < beatMs) return;
    this.#beatAtMs = nowMs;
    for (const ofInstance of this.#byInstance.values()) {
      for (const { readers } of ofInstance.values()) for (const reader of readers) reader.beat();
    }
  }
}

/** A subscription that ends after one answer. */
export function onlyAnswer(answer: machinepb.Answer): MachineSubscription {
  const reader = new Reader(() => {});
  reader.push(Answer.encode(answer));
  reader.end();
  return reader;
}

class Reader implements MachineSubscription {
  readonly #onEnd: () => void;
  readonly #unread: Uint8Array[] = [];
  #bytes = 0;
  #waiting: ((piece: Uint8Array | undefined) => void) | undefined;
  #hasEnded = false;

  constructor(onEnd: () => void) {
    this.#onEnd = onEnd;
  }

  push(piece: Uint8Array): void {
    if (this.#hand(piece)) return;
    if (this.#unread.length >= maxUnread.answers || this.#bytes >= maxUnread.bytes) this.#discard();
    this.#unread.push(piece);
    this.#bytes += piece.length;
  }

  beat(): void {
    this.#hand(nothing);
  }

  /** What is unread can still be read. */
  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#onEnd();
    this.#hand(undefined);
  }

  async next(): Promise<Uint8Array | undefined> {
    const piece = this.#unread.shift();
    this.#bytes -= piece?.length ?? 0;
    if (piece !== undefined || this.#hasEnded) return piece;
    return new Promise((resolve) => {
      this.#waiting = resolve;
    });
  }

  close(): void {
    this.#discard();
    this.end();
  }

  #hand(piece: Uint8Array | undefined): boolean {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.(piece);
    return waiting !== undefined;
  }

  #discard(): void {
    this.#unread.length = 0;
    this.#bytes = 0;
  }
}
