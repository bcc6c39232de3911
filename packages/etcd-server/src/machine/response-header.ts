import { etcdserverpb, Reader, Writer } from '@flotilla/protocol';

/** The responding member and its raft term. */
export interface HeaderSource {
  readonly clusterId: number;
  readonly memberId: number;
  term(): number;
}

const headerTag = 0x0a;
const revisionTag = 0x18;
/** A smaller message is copied more quickly than it is sent in two parts. */
const uncopiedBytes = 4 * 1024;

/** Completes the headers of answers: the coordination machine tells the revision alone. */
export class ResponseHeaders {
  readonly #source: HeaderSource;
  readonly #start: Uint8Array;
  #term = -1;
  #end: Uint8Array = new Uint8Array(0);

  constructor(source: HeaderSource) {
    this.#source = source;
    this.#start = Writer.create().uint32(8).uint64(source.clusterId).uint32(16).uint64(source.memberId).finish();
  }

  /** A header with a revision, or with none. */
  of(revision = 0n): etcdserverpb.ResponseHeader {
    const { clusterId, memberId } = this.#source;
    return {
      clusterId: BigInt(clusterId),
      memberId: BigInt(memberId),
      revision,
      raftTerm: BigInt(this.#source.term()),
    };
  }

  /**
   * The message with its header completed, without decoding the rest. Every message that the machine answers with begins with its
   * header, in which there is at most a revision. `more` are encoded fields to put behind the header.
   */
  complete(message: Uint8Array, more: Uint8Array = none): Uint8Array {
    const reader = Reader.create(message);
    let revision: Uint8Array = none;
    if (message[0] === headerTag) {
      reader.uint32();
      revision = reader.bytes();
    }
    const rest = message.subarray(reader.pos);
    const end = this.#termField();
    const length = this.#start.length + revision.length + end.length;
    // A header is shorter than 128 bytes, so that its length takes one.
    const bytes = Buffer.allocUnsafe(2 + length + more.length + rest.length);
    bytes[0] = headerTag;
    bytes[1] = length;
    let position = 2;
    for (const part of [this.#start, revision, end, more, rest]) {
      bytes.set(part, position);
      position += part.length;
    }
    return bytes;
  }

  /** Like {@link complete}, but what follows the header of a large message is a second part, and is not copied. */
  completeInParts(message: Uint8Array, more?: Uint8Array): [Uint8Array] | [Uint8Array, Uint8Array] {
    if (message.length < uncopiedBytes || message[0] !== headerTag) return [this.complete(message, more)];
    const headerEnd = 2 + (message[1] as number);
    return [this.complete(message.subarray(0, headerEnd), more), message.subarray(headerEnd)];
  }

  #termField(): Uint8Array {
    const term = this.#source.term();
    if (term !== this.#term) {
      this.#term = term;
      this.#end = Writer.create().uint32(32).uint64(term).finish();
    }
    return this.#end;
  }
}

const none = new Uint8Array(0);

/** The revision in the header with which the message begins. */
export function revisionOf(message: Uint8Array): bigint {
  if (message[0] !== headerTag) return 0n;
  const reader = Reader.create(message);
  reader.uint32();
  const header = reader.bytes();
  return header[0] === revisionTag ? etcdserverpb.ResponseHeader.decode(header).revision : 0n;
}
