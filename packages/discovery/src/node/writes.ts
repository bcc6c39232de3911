import { idOf } from '../instance.ts';
import type { Peers } from '../peer/peers.ts';
import type { Registry } from '../registry/registry.ts';
import { type Answer, doneAnswer, envelope, instanceText } from '../wire/answer.ts';
import type {
  CancelRequest,
  RegisterRequest,
  RenewRequest,
  SetRequest,
  WriteRequest,
} from '../wire/discovery-request.ts';
import { type ResultCode, resultCode } from '../wire/result-code.ts';

interface Outcome {
  readonly code: ResultCode;
  readonly reason?: string;
  /** JSON text, made when it is wanted: the node itself and batches need no more than the code. */
  readonly data?: () => string;
}

const done: Outcome = { code: resultCode.done };
const notFound: Outcome = { code: resultCode.notFound };

/** Applies writes to the registry, and queues them for the peers. */
export class Writes {
  readonly #registry: Registry;
  readonly #peers: Peers;

  constructor(registry: Registry, peers: Peers) {
    this.#registry = registry;
    this.#peers = peers;
  }

  apply(request: WriteRequest): ResultCode {
    return this.#run(request).code;
  }

  answer(request: WriteRequest): Answer {
    const outcome = this.#run(request);
    return outcome === done ? doneAnswer : { status: 200, body: textOf(outcome) };
  }

  /** Answers each of many requests of a peer. An instance is part of an answer only where versions conflict. */
  answerBatch(requests: readonly WriteRequest[]): Answer {
    const outcomes = requests.map((request) => {
      const outcome = this.#run(request);
      const needsData = outcome.code === resultCode.conflict || request.type === 'register';
      return needsData ? textOf(outcome) : `{"code":${outcome.code}}`;
    });
    return { status: 200, body: envelope(resultCode.done, undefined, `[${outcomes.join(',')}]`) };
  }

  #run(request: WriteRequest): Outcome {
    switch (request.type) {
      case 'register':
        return this.#register(request);
      case 'renew':
        return this.#renew(request);
      case 'cancel':
        return this.#cancel(request);
      case 'set':
        return this.#set(request);
      case 'override':
        if (!this.#registry.override(request)) return notFound;
        this.#peers.tell({ type: 'register', id: idOf(request), isSent: false }, request);
        return done;
      default:
        return request satisfies never;
    }
  }

  #register(request: RegisterRequest): Outcome {
    const outcome = this.#registry.register(request);
    if (outcome.type === 'registered')
      this.#peers.tell({ type: 'register', id: idOf(request), isSent: false }, request);
    if (outcome.type !== 'cancelled') return done;
    // The peer that tells of it has missed the cancel.
    return { code: resultCode.done, data: () => `{"latest_timestamp":${outcome.cancelledAt}}` };
  }

  #renew(request: RenewRequest): Outcome {
    const outcome = this.#registry.renew(request);
    const isHeld = outcome.type !== 'unknown' || outcome.isHeld;
    if (isHeld) this.#peers.tell({ type: 'renew', id: idOf(request), isSent: false }, request);
    if (outcome.type === 'unknown') return notFound;
    const code = outcome.type === 'conflict' ? resultCode.conflict : resultCode.done;
    return { code, data: () => instanceText(outcome.instance) };
  }

  #cancel(request: CancelRequest): Outcome {
    const outcome = this.#registry.cancel(request);
    if (outcome.type === 'unknown') return notFound;
    if (outcome.type === 'void') return done;
    const { region, cancelledAt } = outcome;
    this.#peers.tell({ type: 'cancel', id: idOf(request), region, cancelledAt, isSent: false }, request);
    return done;
  }

  #set(request: SetRequest): Outcome {
    const outcome = this.#registry.set(request);
    if (outcome.type === 'unknown') {
      return { code: resultCode.notFound, reason: `there is no instance ${JSON.stringify(outcome.hostname)}` };
    }
    const { setAt, hostnames } = outcome;
    const ids = [...hostnames].map((hostname) => idOf({ ...request, hostname }));
    const region = ids.flatMap((id) => this.#registry.find(id)?.region ?? [])[0] ?? request.region;
    const told: SetRequest = { ...request, region, setAt };
    for (const id of ids) this.#peers.tell({ type: 'set', id, request: told, isSent: false }, request);
    return done;
  }
}

function textOf({ code, reason, data }: Outcome): string {
  return envelope(code, reason, data?.());
}
