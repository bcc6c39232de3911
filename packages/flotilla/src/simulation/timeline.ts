import { inspect } from 'node:util';
import { crc32 } from 'node:zlib';

/** One thing that happened in a simulation. */
export interface TimelineEvent {
  /** The virtual milliseconds since the program began. */
  readonly atMs: number;
  /** A fault or its end, the beginning or the end of a call, a store that has stopped by itself, a warning of Flotilla, or a note about the program. */
  readonly type: 'fault' | 'call' | 'stop' | 'warning' | 'note';
  readonly text: string;
}

const maxShownLength = 160;

/** The events of one run of a seed, and a checksum of what its clients have sent. */
export class Timeline {
  readonly events: TimelineEvent[] = [];
  readonly #nowMs: () => number;
  #sent = 0;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  add(type: TimelineEvent['type'], text: string): void {
    this.events.push({ atMs: Math.round(this.#nowMs() * 1_000) / 1_000, type, text });
  }

  /** The events show only the beginning of a value, and nothing of the writes within a transaction. */
  noteRequest(bytes: Uint8Array): void {
    this.#sent = crc32(bytes, this.#sent);
  }

  /** Describes the first difference to a later run of the same seed; `undefined` if there is none. */
  differenceTo(second: Timeline): string | undefined {
    for (let at = 0; at < Math.max(this.events.length, second.events.length); at += 1) {
      const [one, other] = [this.events[at], second.events[at]].map((event) =>
        event ? describeEvent(event) : 'nothing more',
      );
      if (one !== other) return `the first run has\n${one}\nwhere the second has\n${other}`;
    }
    return this.#sent === second.#sent ? undefined : 'the two runs make the same calls, but with different data';
  }
}

/** An event as one line. */
export function describeEvent({ atMs, text, type }: TimelineEvent): string {
  return `${atMs.toFixed(1).padStart(10)} ms  ${type.padEnd(5)}  ${text}`;
}

/** A value or an error as a part of a line. */
export function shown(value: unknown): string {
  const text = Error.isError(value)
    ? `${Reflect.get(value, 'code') ?? value.name}: ${value.message}`
    : inspect(value, { breakLength: Infinity, compact: true, maxArrayLength: 8, maxStringLength: maxShownLength });
  const [line = ''] = text.slice(0, maxShownLength).split('\n', 1);
  return line.length < text.length ? `${line}…` : line;
}
