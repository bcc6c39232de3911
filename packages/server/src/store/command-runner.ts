import { asBuffer, commandMethods, flotillapb, type MethodDefinition } from '@flotilla/protocol';
import { isInternal, maxAnswerBytes, RequestError, statusOf } from '@flotilla/rpc';
import { type CallObserver, decodeRequest } from '@flotilla/rpc/server';
import { type ClientInfo, type Logger, noteClient, type Timers, TransientMap } from '@flotilla/runtime';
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
import type { CommandPlace } from './commands-under-way.ts';
import { createStoreCalls, type LocalStoreCalls } from './local-store.ts';
import { type SingleKeyCall, singleKeyCalls } from './raw-service.ts';
import type { TinyKvServiceOptions } from './tinykv-service.ts';

type Method = MethodDefinition<unknown, unknown>;

const { CommandMethod } = flotillapb;
const noBytes = new Uint8Array(0);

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

/** A command from its beginning to its answer. */
interface Run extends CommandPlace {
  readonly id: number;
  readonly name: flotillapb.CommandMethod;
  readonly method: Method | undefined;
  readonly startMs: number;
  /** Set once it has been decoded and permitted, until it is booked. */
  request: unknown;
  /** Set once the admission controller has let it in. */
  ticket: Ticket | undefined;
  waitedMs: number | undefined;
}

type OnAnswer = (place: CommandPlace, answer: flotillapb.CommandAnswer) => void;

/** Takes each command of one sender from its bytes to its answer: decodes it, checks permissions, has it admitted, runs it and books its load. */
export class CommandRunner {
  readonly #parts: ServedCommandsParts;
  readonly #caller: Caller | undefined;
  readonly #address: () => string | undefined;
  readonly #onAnswer: OnAnswer;
  readonly #tenant: Tenant;
  /** The commands that wait for admission, by their ids. */
  readonly #waitingTickets = new TransientMap<number, Ticket>();
  #hasRun = false;
  #isDraining = false;

  constructor(
    parts: ServedCommandsParts,
    caller: Caller | undefined,
    address: () => string | undefined,
    onAnswer: OnAnswer,
  ) {
    this.#parts = parts;
    this.#caller = caller;
    this.#address = address;
    this.#onAnswer = onAnswer;
    this.#tenant = parts.admission.tenantOf(this, () => this.#clientBy(undefined));
  }

  /** Refuses all further commands. */
  drain(): void {
    this.#isDraining = true;
  }

  /** Gives up the commands that wait for admission. */
  dropWaiting(): void {
    for (const ticket of this.#waitingTickets.values()) ticket.drop();
  }

  /** Takes what a batch says beside its commands. */
  takeNotes({ client, givenUp, refusedCalls }: flotillapb.CommandBatch): void {
    // A stream keeps its first name, or one connection could pose as any number of clients.
    if (client !== undefined && !this.#hasRun) this.#tenant.client = this.#clientBy(client);
    if (refusedCalls !== undefined) this.#parts.admission.noteRefusedByClient(refusedCalls, this.#tenant.client);
    if (givenUp !== undefined) for (const id of givenUp.ids) this.#waitingTickets.get(id)?.drop();
  }

  /** Begins a command. It is answered exactly once, perhaps before this returns. */
  run({ id, method: name, request: bytes }: flotillapb.Command, isLarge: boolean, number: number): void {
    const method = commandMethods.get(name);
    this.#hasRun = true;
    const startMs = this.#parts.nowMs();
    const run: Run = {
      id,
      name,
      method,
      isLarge,
      number,
      startMs,
      request: undefined,
      ticket: undefined,
      waitedMs: undefined,
    };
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

  #clientBy(told: ClientInfo | undefined): ClientInfo {
    const identity = this.#caller?.identity;
    const user = identity?.type === 'user' ? identity.name : undefined;
    return connectedClient({ address: this.#address(), user }, told);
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

  #send(run: Run, answer: flotillapb.CommandAnswer): void {
    run.ticket?.end();
    this.#onAnswer(run, answer);
  }
}
