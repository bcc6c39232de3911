import type { errorpb, raft_cmdpb } from '@flotilla/protocol';
import type { CommandResult } from '../command-result.ts';
import { failed } from '../region-error.ts';
import { type Reply, replyOnce } from '../reply.ts';

/** Bytes at which an entry takes no further command. */
const maxJoinedBytes = 256 * 1024;
/** Bytes that are worth an entry at once, however many are under way. */
const fullBytes = 64 * 1024;
/** Bytes of an operation beside its key and value, and of a header, roughly. */
const overheadBytes = 32;

interface Writer {
  readonly reply: Reply;
  /** Operations of its command. */
  readonly operations: number;
}

/**
 * Writes of one region that will share an entry of the log: those that were taken in one turn of the store's loop, or while earlier
 * entries were on their way. An entry costs the same whatever is in it: an encoding, a place in each follower's log, a write of the applied index.
 * Calls of a machine share entries with each other.
 *
 * Each was checked against the region as it is, in the epoch that all of them name. So none of them can fail at apply unless all
 * do, by an epoch that has changed in between, and then each writer gets that refusal.
 */
export class JoinedWrites {
  #header: raft_cmdpb.RaftRequestHeader | undefined;
  #requests: raft_cmdpb.Request[] = [];
  #writers: Writer[] = [];
  #bytes = 0;
  /** The number of writers in pending entries, not counting the first writer of each. */
  #behind = 0;

  /** Commands that wait for an answer and are not counted by their entries. */
  get waiting(): number {
    return this.#writers.length + this.#behind;
  }

  /** Whether the entry would be so large that waiting for more gains nothing. */
  get isFull(): boolean {
    return this.#bytes >= fullBytes;
  }

  /** Whether more commands share the entries under way than have gathered: under such a load, more will come soon. */
  get isSmall(): boolean {
    return this.#writers.length <= this.#behind;
  }

  /** Adds a command, unless it has to go into another entry than those before it, or alone: then nothing has changed. */
  add({ header, requests }: raft_cmdpb.RaftCmdRequest, reply: Reply, maxOperations: number): boolean {
    const bytes = sizeOf(requests);
    if (bytes > maxJoinedBytes) return false;
    if (this.#writers.length > 0) {
      const isFull = this.#bytes + bytes > maxJoinedBytes || this.#requests.length + requests.length > maxOperations;
      if (isFull || header?.regionEpoch?.version !== this.#header?.regionEpoch?.version) return false;
      if ((requests[0]?.call === undefined) !== (this.#requests[0]?.call === undefined)) return false;
    }
    this.#header ??= header;
    for (const request of requests) this.#requests.push(request);
    this.#writers.push({ reply, operations: requests.length });
    this.#bytes += bytes;
    return true;
  }

  /** Takes what has gathered as one command, whose answer reaches every writer; `undefined` when there is nothing. */
  take(): { readonly request: raft_cmdpb.RaftCmdRequest; readonly reply: Reply } | undefined {
    const writers = this.#writers;
    const [first] = writers;
    if (first === undefined) return undefined;
    const request = { header: this.#header, requests: this.#requests, adminRequest: undefined };
    this.#header = undefined;
    this.#requests = [];
    this.#writers = [];
    this.#bytes = 0;
    if (writers.length === 1) return { request, reply: first.reply };
    const behind = writers.length - 1;
    this.#behind += behind;
    const reply = replyOnce((result) => {
      this.#behind -= behind;
      answerAll(writers, result);
    });
    return { request, reply };
  }

  /** Answers all that has gathered with an error. */
  refuse(error: errorpb.Error): void {
    this.take()?.reply(failed(error));
  }
}

function sizeOf(requests: readonly raft_cmdpb.Request[]): number {
  let bytes = overheadBytes;
  for (const { call, delete: remove, put } of requests) {
    bytes += overheadBytes + (remove?.key.length ?? 0);
    if (put !== undefined) bytes += put.key.length + put.value.length;
    if (call !== undefined) bytes += call.key.length + call.payload.length;
  }
  return bytes;
}

/** Gives each writer the responses to its own operations. */
function answerAll(writers: readonly Writer[], result: CommandResult): void {
  const { header, responses } = result.response;
  let first = 0;
  for (const { operations, reply } of writers) {
    const own = responses.slice(first, first + operations);
    first += operations;
    reply({ response: { header, responses: own, adminResponse: undefined } });
  }
}
