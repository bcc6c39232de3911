import { asBuffer, flotillapb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import { type CallStatus, RequestError, statusOf } from '@flotilla/rpc';
import { type CallObserver, decodeRequest } from '@flotilla/rpc/server';
import type { Logger, Timers } from '@flotilla/runtime';
import type { Caller } from '../access/caller.ts';
import type { ServerConfig } from '../config.ts';
import { createStoreCalls, type LocalStoreCalls } from './local-store.ts';
import { type SingleKeyCall, singleKeyCalls } from './raw-service.ts';
import type { TinyKvServiceOptions } from './tinykv-service.ts';
import { additionalTransactionMethods, tinyKvTransactionMethods } from './transaction-calls.ts';

type Method = MethodDefinition<unknown, unknown>;

const { CommandMethod } = flotillapb;
const methods: ReadonlyMap<flotillapb.CommandMethod, Method> = new Map([
  [CommandMethod.RawGet, tinykvpb.TinyKv.rawGet as Method],
  [CommandMethod.RawPut, tinykvpb.TinyKv.rawPut as Method],
  [CommandMethod.RawDelete, tinykvpb.TinyKv.rawDelete as Method],
  [CommandMethod.RawBatchWrite, flotillapb.RawBatch.rawBatchWrite as Method],
  [CommandMethod.MachineCall, flotillapb.Machines.call as Method],
  ...transactionCommands(),
]);

/**
 * A valid command names its region, epoch and peer, and so is longer than this. A message of many shorter commands is
 * refused as a whole, since refusing each would take seconds.
 */
const smallestCommandBytes = 16;
/** Answers gathered in one turn leave as messages of about this size. */
const answerBytes = 1024 * 1024;
/** The longest answer; a client takes messages of 32 MiB, and ends the stream, with all calls on it, at a longer one. */
const maxAnswerBytes = 30 * 1024 * 1024;

/** The dependencies of a command stream. */
export interface ServedCommandsParts {
  readonly calls: Required<LocalStoreCalls>;
  /** Calls that are commands of the store itself, which take no promise. */
  readonly singleKeyCalls: ReadonlyMap<flotillapb.CommandMethod, SingleKeyCall<unknown, unknown>>;
  readonly config: ServerConfig;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly nowMs: () => number;
  readonly observe: CallObserver;
}

/** Builds the dependencies that a store's command streams share. */
export function servedCommandsPartsOf(options: TinyKvServiceOptions): ServedCommandsParts {
  const { store, config, runtime } = options;
  const single = singleKeyCalls(config);
  return {
    calls: createStoreCalls(store, config, options.transactions),
    singleKeyCalls: new Map<flotillapb.CommandMethod, SingleKeyCall<unknown, unknown>>([
      [CommandMethod.RawGet, single.get as SingleKeyCall<unknown, unknown>],
      [CommandMethod.RawPut, single.put as SingleKeyCall<unknown, unknown>],
      [CommandMethod.RawDelete, single.delete as SingleKeyCall<unknown, unknown>],
    ]),
    config,
    timers: runtime.timers,
    logger: runtime.logger,
    nowMs: () => runtime.clock.monotonicMs(),
    observe: options.observe ?? (() => {}),
  };
}

/** The outgoing side of a command stream, over any transport. */
export interface AnswerStream {
  /** Answers whether there is room for more: if not, `drained` is called once there is. */
  write(batch: flotillapb.CommandAnswerBatch): boolean;
  /** Whether the reading of commands is paused. */
  isPaused(): boolean;
  pause(): void;
  resume(): void;
  /** Ends the stream cleanly. */
  end(): void;
  /** Ends the stream with an error caused by the sender's input. */
  fail(status: CallStatus): void;
}

/** Runs the commands of one stream, and sends together what has been answered in one turn of the event loop. */
export class ServedCommands {
  readonly #stream: AnswerStream;
  readonly #parts: ServedCommandsParts;
  readonly #caller: Caller | undefined;
  readonly #onEnd: () => void;
  #underWay = 0;
  #answers: flotillapb.CommandAnswer[] = [];
  #isFlushDue = false;
  /** Whether the sender has sent its last. */
  #isEnding = false;
  #isDraining = false;
  #isBlocked = false;
  #hasEnded = false;

  /** `caller` is the sender of the commands; without one, permissions are not checked. */
  constructor(stream: AnswerStream, parts: ServedCommandsParts, caller: Caller | undefined, onEnd: () => void) {
    this.#stream = stream;
    this.#parts = parts;
    // Whoever may do everything costs nothing.
    this.#caller = caller?.isBound === true ? caller : undefined;
    this.#onEnd = onEnd;
  }

  /**
   * Refuses further commands and asks the sender to end the stream. Only the sender knows which commands are in flight,
   * and one that is never read would have an unknown outcome.
   */
  drain(): void {
    this.#isDraining = true;
    if (!this.#hasEnded) this.#stream.write({ answers: [], isDraining: true });
  }

  /** Takes a `flotillapb.CommandBatch`. */
  take(bytes: Buffer): void {
    let batch: flotillapb.CommandBatch;
    try {
      const maxCommands = this.#parts.config.maxStreamedCommands + bytes.length / smallestCommandBytes;
      batch = decodeRequest(flotillapb.CommandBatch.decode, bytes, maxCommands);
    } catch (error) {
      this.#stream.fail(statusOf(error));
      this.closed();
      return;
    }
    for (const command of batch.commands) this.#run(command);
    this.#adjustFlow();
  }

  /** The sender has sent its last. */
  ended(): void {
    this.#isEnding = true;
    this.#endWhenDone();
  }

  /** The stream accepts answers again. */
  drained(): void {
    this.#isBlocked = false;
    this.#adjustFlow();
  }

  /** The sender has gone. */
  closed(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#onEnd();
  }

  #run({ id, method: name, request: bytes }: flotillapb.Command): void {
    const method = methods.get(name);
    const startMs = this.#parts.nowMs();
    const answer = (response: unknown): void => {
      try {
        this.#caller?.noteAnswer((method as Method).path, response);
        this.#answer(id, method as Method, startMs, response);
      } catch (error) {
        refuse(error);
      }
    };
    const refuse = (error: unknown): void => this.#refuse(id, method, startMs, error);
    this.#underWay += 1;
    try {
      const { calls, singleKeyCalls } = this.#parts;
      const { path, request } = this.#read(method, bytes);
      const single = singleKeyCalls.get(name);
      if (single !== undefined) {
        calls.execute(single.commandOf(request), (result) => answer(single.responseOf(result)));
        return;
      }
      const answered = calls.call(path, request);
      if (answered === undefined) throw new RequestError('unimplemented', 'method: not offered by this server');
      answered.then(answer, refuse);
    } catch (error) {
      refuse(error);
    }
  }

  #read(method: Method | undefined, bytes: Uint8Array): { readonly path: string; readonly request: unknown } {
    const { maxRequestBytes } = this.#parts.config;
    if (this.#isDraining) throw new RequestError('unavailable', 'the store is shutting down');
    if (method === undefined) throw new RequestError('unimplemented', 'method: unknown');
    if (bytes.length > maxRequestBytes) {
      throw new RequestError('invalidArgument', `request: ${bytes.length} bytes, the limit is ${maxRequestBytes}`);
    }
    const { path } = method;
    const request = decodeRequest(method.requestDeserialize, asBuffer(bytes));
    return { path, request: this.#caller === undefined ? request : this.#caller.admit(path, request) };
  }

  #answer(id: number, method: Method, startMs: number, answer: unknown): void {
    const response = method.responseSerialize(answer);
    if (response.length > maxAnswerBytes) {
      // Not a refusal: what was asked for has been done.
      const text = `the answer has ${response.length} bytes, the limit is ${maxAnswerBytes}; ask for less at a time`;
      throw new RequestError('resourceExhausted', text);
    }
    const { nowMs, observe } = this.#parts;
    observe(method.path, 0, nowMs() - startMs);
    this.#send({ id, code: 0, details: '', response });
  }

  #refuse(id: number, method: Method | undefined, startMs: number, error: unknown): void {
    const { logger, nowMs, observe } = this.#parts;
    const { code, details } = statusOf(error);
    if (method !== undefined) observe(method.path, code, nowMs() - startMs);
    if (details.startsWith('internal error')) logger.error('a command failed', { id, error });
    this.#send({ id, code, details, response: noBytes });
  }

  #send(answer: flotillapb.CommandAnswer): void {
    this.#underWay -= 1;
    if (this.#hasEnded) return;
    this.#answers.push(answer);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#parts.timers.defer(() => {
      this.#isFlushDue = false;
      this.#flush();
    });
  }

  #flush(): void {
    if (this.#hasEnded) return;
    const waiting = this.#answers;
    this.#answers = [];
    let bytes = 0;
    let first = 0;
    for (const [position, { response }] of waiting.entries()) {
      bytes += response.length;
      const next = waiting[position + 1];
      if (next !== undefined && bytes + next.response.length < answerBytes) continue;
      const answers = first === 0 && next === undefined ? waiting : waiting.slice(first, position + 1);
      if (!this.#stream.write({ answers, isDraining: false })) this.#isBlocked = true;
      first = position + 1;
      bytes = 0;
    }
    this.#adjustFlow();
    this.#endWhenDone();
  }

  /** Keeps reading while there is room for commands and earlier answers are not backed up. */
  #adjustFlow(): void {
    if (this.#hasEnded) return;
    const isFull = this.#isBlocked || this.#underWay >= this.#parts.config.maxStreamedCommands;
    if (isFull && !this.#stream.isPaused()) this.#stream.pause();
    else if (!isFull && this.#stream.isPaused()) this.#stream.resume();
  }

  #endWhenDone(): void {
    if (!this.#isEnding || this.#hasEnded || this.#underWay > 0 || this.#answers.length > 0) return;
    this.#stream.end();
    this.closed();
  }
}

const noBytes = new Uint8Array(0);

/** Commands of transactions are named as their methods are: `KvGet` for `kvGet`. */
function transactionCommands(): [flotillapb.CommandMethod, Method][] {
  const transactional = { ...tinyKvTransactionMethods, ...additionalTransactionMethods };
  return Object.entries(transactional).map(([name, method]) => {
    return [CommandMethod[`K${name.slice(1)}` as keyof typeof CommandMethod], method];
  });
}
