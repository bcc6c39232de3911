import { asBuffer, commandMethods, flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { isInternal, maxAnswerBytes, RequestError, statusOf } from '@flotilla/rpc';
import { AnswerBudget, type CallObserver, decodeRequest } from '@flotilla/rpc/server';
import {
  type ClientInfo,
  type Logger,
  noteClient,
  type TimerHandle,
  type Timers,
  TransientMap,
} from '@flotilla/runtime';
import { largeAnswers } from '../access/call-access.ts';
import type { Caller } from '../access/caller.ts';
import { connectedClient } from '../access/connected-client.ts';
import {
  type AdmissionController,
  openAdmissionController,
  slowsClientDown,
  type Tenant,
} from '../admission/admission-controller.ts';
import { followRequest, refusedAnswer } from '../admission/admitted-calls.ts';
import { demandOf, type Placed, patienceOf } from '../admission/demands.ts';
import type { Ticket } from '../admission/ticket.ts';
import type { ServerConfig } from '../config.ts';
import { callKinds } from '../load/call-kinds.ts';
import { refusal as refusedCall } from '../load/ledger.ts';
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
  readonly admission: AdmissionController;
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
    admission: openAdmissionController(store, runtime),
    config,
    timers: runtime.timers,
    logger: runtime.logger,
    nowMs: () => runtime.clock.monotonicMs(),
    observe: options.observe ?? (() => {}),
  };
}

/** The outgoing side of a command stream, over any transport. */
export interface AnswerStream {
  /** The other end, as `host:port`. */
  readonly address?: string | undefined;
  /** Answers whether there is room for more: if not, `drained` is called once there is. */
  write(batch: flotillapb.CommandAnswerBatch): boolean;
  /** Whether the reading of commands is paused. */
  isPaused(): boolean;
  pause(): void;
  resume(): void;
  /** Ends the stream cleanly. */
  end(): void;
  /** Ends the stream with an error caused by the sender's input. */
  fail(error: unknown): void;
}

/** A command from its beginning to its answer. */
interface Run {
  readonly id: number;
  readonly name: flotillapb.CommandMethod;
  readonly method: Method | undefined;
  readonly isLarge: boolean;
  /** Its place among the stream's commands. */
  readonly number: number;
  readonly startMs: number;
  /** Set once it has been decoded and permitted, until it is booked. */
  request: unknown;
  /** Set once the admission controller has let it in. */
  ticket: Ticket | undefined;
  waitedMs: number | undefined;
}

/** Runs the commands of one stream, and sends together what has been answered in one turn of the event loop. */
export class ServedCommands {
  readonly #stream: AnswerStream;
  readonly #parts: ServedCommandsParts;
  readonly #caller: Caller | undefined;
  readonly #onEnd: () => void;
  readonly #tenant: Tenant;
  readonly #held = new HeldCommands((batch) => this.#takeNotes(batch));
  /** The commands that wait for admission, by their ids. */
  readonly #waitingTickets = new TransientMap<number, Ticket>();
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
  #hasEnded = false;

  /** `caller` is the sender of the commands; without one, permissions are not checked. */
  constructor(stream: AnswerStream, parts: ServedCommandsParts, caller: Caller | undefined, onEnd: () => void) {
    this.#stream = stream;
    this.#parts = parts;
    this.#caller = caller;
    this.#onEnd = onEnd;
    this.#tenant = parts.admission.tenantOf(this, () => this.#clientBy(undefined));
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
    for (const ticket of this.#waitingTickets.values()) ticket.drop();
    this.#onEnd();
  }

  get #working(): number {
    return this.#underWay - this.#aside;
  }

  #fail(error: unknown): void {
    if (!this.#hasEnded) this.#stream.fail(error);
    this.closed();
  }

  /** Begins the commands for which there is room, and decides whether to read more. */
  #goOn(): void {
    const limit = this.#parts.config.maxStreamedCommands;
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
    this.#adjustFlow();
    this.#endWhenDone();
  }

  #clientBy(told: ClientInfo | undefined): ClientInfo {
    const identity = this.#caller?.identity;
    const user = identity?.type === 'user' ? identity.name : undefined;
    return connectedClient({ address: this.#stream.address, user }, told);
  }

  #takeNotes({ client, givenUp, refusedCalls }: flotillapb.CommandBatch): void {
    // A stream keeps its first name, or one connection could pose as any number of clients.
    if (client !== undefined && this.#begun === 0) this.#tenant.client = this.#clientBy(client);
    if (refusedCalls !== undefined) this.#parts.admission.noteRefusedByClient(refusedCalls, this.#tenant.client);
    if (givenUp !== undefined) for (const id of givenUp.ids) this.#waitingTickets.get(id)?.drop();
  }

  #run({ id, method: name, request: bytes }: flotillapb.Command, isLarge: boolean): void {
    const method = commandMethods.get(name);
    this.#begun += 1;
    const startMs = this.#parts.nowMs();
    const run: Run = {
      id,
      name,
      method,
      isLarge,
      number: this.#begun,
      startMs,
      request: undefined,
      ticket: undefined,
      waitedMs: undefined,
    };
    this.#underWay += 1;
    if (isLarge) this.#budget.begin();
    try {
      const { path, request } = this.#read(method, bytes);
      run.request = request;
      const demand = demandOf(path, request);
      const ticket = demand && this.#tenant.enter(demand);
      if (ticket === undefined || ticket.isIn) this.#begin(run, path, request, ticket);
      else this.#awaitTurn(run, path, request, ticket);
    } catch (error) {
      this.#refuse(run, error);
    }
  }

  #awaitTurn(run: Run, path: string, request: unknown, ticket: Ticket): void {
    this.#waitingTickets.set(run.id, ticket);
    ticket.awaitTurn({
      patienceMs: patienceOf(request as Placed),
      begin: (waitedMs) => {
        this.#waitingTickets.delete(run.id);
        if (slowsClientDown(ticket.demand)) run.waitedMs = Math.round(waitedMs);
        this.#begin(run, path, request, ticket);
      },
      refuse: (refusal) => {
        this.#waitingTickets.delete(run.id);
        this.#book(run, refusedCall, this.#parts.nowMs());
        this.#answer(run, refusedAnswer(path, refusal));
      },
    });
  }

  #begin(run: Run, path: string, request: unknown, ticket: Ticket | undefined): void {
    const { calls, singleKeyCalls } = this.#parts;
    run.ticket = ticket;
    try {
      const single = singleKeyCalls.get(run.name);
      if (single !== undefined) {
        calls.execute(single.commandOf(request), (result) => this.#answer(run, single.responseOf(result)));
        return;
      }
      noteClient((request as Placed).context, this.#tenant.client);
      if (ticket !== undefined) followRequest(request as Placed, ticket);
      const answered = calls.call(path, request);
      if (answered === undefined) throw new RequestError('unimplemented', 'method: not offered by this server');
      answered.then(
        (response) => this.#answer(run, response),
        (error: unknown) => this.#refuse(run, error),
      );
    } catch (error) {
      this.#refuse(run, error);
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

  #answer(run: Run, answer: unknown): void {
    const { id, startMs, waitedMs } = run;
    const { path, responseSerialize } = run.method as Method;
    const { nowMs, observe } = this.#parts;
    try {
      this.#caller?.noteAnswer(path, answer);
      const response = responseSerialize(answer);
      if (response.length > maxAnswerBytes) {
        // Not a refusal: what was asked for has been done.
        const text = `the answer has ${response.length} bytes, the limit is ${maxAnswerBytes}; ask for less at a time`;
        throw new RequestError('resourceExhausted', text);
      }
      const endMs = nowMs();
      this.#book(run, answer, endMs);
      observe(path, 0, endMs - startMs, answer);
      this.#send(run, { id, code: 0, details: '', response, waitedMs });
    } catch (error) {
      this.#refuse(run, error);
    }
  }

  #refuse(run: Run, error: unknown): void {
    const { id, method, startMs } = run;
    const { logger, nowMs, observe } = this.#parts;
    const { code, details } = statusOf(error);
    this.#book(run, undefined, nowMs());
    if (method !== undefined) observe(method.path, code, nowMs() - startMs);
    if (isInternal({ code, details })) logger.error('a command failed', { id, error });
    this.#send(run, { id, code, details, response: noBytes, waitedMs: undefined });
  }

  #book(run: Run, answer: unknown, endMs: number): void {
    const { method, request, startMs, ticket } = run;
    if (method === undefined || request === undefined) return;
    run.request = undefined;
    const { ledger } = this.#parts.admission;
    const kind = callKinds.get(method.path);
    const calls = ledger.draw(kind);
    if (kind === undefined || calls === 0) return;
    const waitedMs = (ticket?.startMs ?? startMs) - startMs;
    ledger.book(this.#tenant.client, kind, request, answer, startMs, waitedMs, calls, endMs);
  }

  #send({ isLarge, number, ticket }: Run, answer: flotillapb.CommandAnswer): void {
    ticket?.end();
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
