import { asBuffer, commandMethods, flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { type CallStatus, isInternal, maxAnswerBytes, RequestError, statusOf } from '@flotilla/rpc';
import {
  AnswerBudget,
  type CallObserver,
  decodeRequest,
  type RecentCallers,
  recentCallersOf,
} from '@flotilla/rpc/server';
import type { Logger, TimerHandle, Timers } from '@flotilla/runtime';
import { largeAnswers } from '../access/call-access.ts';
import type { Caller } from '../access/caller.ts';
import type { ServerConfig } from '../config.ts';
import { HeldCommands } from './held-commands.ts';
import { createStoreCalls, type LocalStoreCalls } from './local-store.ts';
import { type SingleKeyCall, singleKeyCalls } from './raw-service.ts';
import type { TinyKvServiceOptions } from './tinykv-service.ts';

type Method = MethodDefinition<unknown, unknown>;

const { CommandMethod } = flotillapb;

const largeCommands = new Set(
  [...commandMethods].flatMap(([name, { path }]) => (largeAnswers.has(path) ? [name] : [])),
);

/**
 * A valid command names its region, epoch and peer, and so is longer than this. A message of many shorter commands is
 * refused as a whole, since refusing each would take seconds.
 */
const smallestCommandBytes = 16;
/**
 * Commands under way for a stream that has sent more than `maxStreamedCommands`, until its backlog is gone, while others call too. Their
 * commands would otherwise wait in the same batches as its thousands.
 */
const commandsOfBacklog = 64;
/**
 * When a full stream has had no answer for this long, its commands wait for something, such as a lock or a majority. They are set aside,
 * so that the commands behind them can be served.
 */
const silenceMs = 100;
/** The commands that are set aside may be this many times `maxStreamedCommands`, which bounds their memory. */
const mostAsideFactor = 16;
/** Answers gathered in one turn leave as messages of about this size. */
const answerBytes = 1024 * 1024;

/** The dependencies of a command stream. */
export interface ServedCommandsParts {
  readonly calls: Required<LocalStoreCalls>;
  /** Calls that are commands of the store itself, which take no promise. */
  readonly singleKeyCalls: ReadonlyMap<flotillapb.CommandMethod, SingleKeyCall<unknown, unknown>>;
  readonly callers: RecentCallers;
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
    callers: recentCallersOf(store),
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
  readonly #held = new HeldCommands();
  readonly #budget = new AnswerBudget();
  #underWay = 0;
  /** The part of `#underWay` that is set aside: those of the first `#asideUpTo` commands that have no answer yet. */
  #aside = 0;
  #asideUpTo = 0;
  #begun = 0;
  #silence: TimerHandle | undefined;
  #answerBytes = 0;
  #answers: flotillapb.CommandAnswer[] = [];
  #isFlushDue = false;
  /** Whether the sender has sent its last. */
  #isEnding = false;
  #isDraining = false;
  #isBlocked = false;
  #hasBacklog = false;
  #hasEnded = false;

  /** `caller` is the sender of the commands; without one, permissions are not checked. */
  constructor(stream: AnswerStream, parts: ServedCommandsParts, caller: Caller | undefined, onEnd: () => void) {
    this.#stream = stream;
    this.#parts = parts;
    this.#caller = caller;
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
    this.#parts.callers.note(this, this.#parts.nowMs());
    try {
      this.#held.add(bytes, this.#parts.config.maxStreamedCommands + bytes.length / smallestCommandBytes);
    } catch (error) {
      this.#fail(error);
    }
    this.#goOn();
  }

  /** The sender has sent its last. */
  ended(): void {
    this.#isEnding = true;
    this.#endWhenDone();
  }

  /** The stream accepts answers again. */
  drained(): void {
    this.#isBlocked = false;
    this.#goOn();
  }

  /** The sender has gone. */
  closed(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#silence?.cancel();
    this.#onEnd();
  }

  get #working(): number {
    return this.#underWay - this.#aside;
  }

  #fail(error: unknown): void {
    if (!this.#hasEnded) this.#stream.fail(statusOf(error));
    this.closed();
  }

  /** Begins the commands for which there is room, and decides whether to read more. */
  #goOn(): void {
    const { config, nowMs } = this.#parts;
    this.#hasBacklog = this.#held.isEmpty ? false : this.#hasBacklog || this.#held.hasMoreThanOneSlice;
    const mustShare = this.#hasBacklog && this.#parts.callers.hasOtherThan(this, nowMs());
    const limit = Math.min(config.maxStreamedCommands, mustShare ? commandsOfBacklog : Number.POSITIVE_INFINITY);
    try {
      // Answers that wait count too, so that commands which are refused at once cannot hold the thread either.
      while (!this.#hasEnded && !this.#isBlocked && this.#working + this.#answers.length < limit) {
        const command = this.#held.peek();
        if (command === undefined) break;
        const isLarge = largeCommands.has(command.method);
        if (isLarge && !this.#budget.hasRoom(this.#answerBytes)) break;
        this.#held.shift();
        this.#run(command, isLarge);
      }
    } catch (error) {
      this.#fail(error);
    }
    this.#hasBacklog ||= !this.#held.isEmpty && this.#working >= config.maxStreamedCommands;
    this.#adjustFlow();
    this.#endWhenDone();
  }

  #run({ id, method: name, request: bytes }: flotillapb.Command, isLarge: boolean): void {
    const method = commandMethods.get(name);
    const startMs = this.#parts.nowMs();
    this.#begun += 1;
    const number = this.#begun;
    const answer = (response: unknown): void => {
      try {
        this.#caller?.noteAnswer((method as Method).path, response);
        this.#send(this.#answerOf(id, method as Method, startMs, response), isLarge, number);
      } catch (error) {
        refuse(error);
      }
    };
    const refuse = (error: unknown): void => this.#send(this.#refusalOf(id, method, startMs, error), isLarge, number);
    this.#underWay += 1;
    if (isLarge) this.#budget.begin();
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

  #answerOf(id: number, method: Method, startMs: number, answer: unknown): flotillapb.CommandAnswer {
    const response = method.responseSerialize(answer);
    if (response.length > maxAnswerBytes) {
      // Not a refusal: what was asked for has been done.
      const text = `the answer has ${response.length} bytes, the limit is ${maxAnswerBytes}; ask for less at a time`;
      throw new RequestError('resourceExhausted', text);
    }
    const { nowMs, observe } = this.#parts;
    observe(method.path, 0, nowMs() - startMs);
    return { id, code: 0, details: '', response };
  }

  #refusalOf(id: number, method: Method | undefined, startMs: number, error: unknown): flotillapb.CommandAnswer {
    const { logger, nowMs, observe } = this.#parts;
    const { code, details } = statusOf(error);
    if (method !== undefined) observe(method.path, code, nowMs() - startMs);
    if (isInternal({ code, details })) logger.error('a command failed', { id, error });
    return { id, code, details, response: noBytes };
  }

  #send(answer: flotillapb.CommandAnswer, isLarge: boolean, number: number): void {
    const wasAside = number <= this.#asideUpTo;
    this.#underWay -= 1;
    if (wasAside) this.#aside -= 1;
    if (isLarge) this.#budget.end(answer.response.length, wasAside);
    if (this.#hasEnded) return;
    this.#answerBytes += answer.response.length;
    this.#answers.push(answer);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#parts.timers.defer(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushDue = false;
    if (this.#hasEnded) return;
    const waiting = this.#answers;
    this.#answers = [];
    this.#answerBytes = 0;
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
    this.#goOn();
  }

  /** Keeps reading while there is room for commands and earlier answers are not backed up. */
  #adjustFlow(): void {
    if (this.#hasEnded) return;
    const isFull = this.#isBlocked || !this.#held.isEmpty || this.#working >= this.#parts.config.maxStreamedCommands;
    if (isFull && !this.#stream.isPaused()) this.#stream.pause();
    else if (!isFull && this.#stream.isPaused()) this.#stream.resume();
    if (isFull && !this.#isBlocked) this.#watchSilence();
  }

  #watchSilence(): void {
    if (this.#silence !== undefined || this.#working === 0) return;
    const { config, timers } = this.#parts;
    const [begun, working] = [this.#begun, this.#working];
    this.#silence = timers.after(silenceMs, () => {
      this.#silence = undefined;
      const isSilent = this.#begun === begun && this.#working === working;
      if (isSilent && this.#underWay <= mostAsideFactor * config.maxStreamedCommands) {
        this.#aside = this.#underWay;
        this.#asideUpTo = this.#begun;
        this.#budget.setAside();
        this.#hasBacklog = false;
      }
      this.#goOn();
    });
  }

  #endWhenDone(): void {
    if (!this.#isEnding || this.#hasEnded || this.#underWay > 0 || this.#answers.length > 0 || !this.#held.isEmpty)
      return;
    this.#stream.end();
    this.closed();
  }
}

const noBytes = new Uint8Array(0);
