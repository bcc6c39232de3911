// The one place where a store decides how much of its users' work to begin. Every way to the store leads through it: command streams, single
// calls, etcd's protocol, and the calls of a program in the store's own process.
//
// What keeps the cluster alive does not pass here at all: raft, timestamps, health checks, and the renewal of leases and locks. Requests that
// finish begun work count, and never wait. New reads and writes wait when their work queue is full. Bulk requests have a work queue of their own,
// which lets only one through while reads or writes wait.
import { type ClientInfo, type Runtime, unknownClient } from '@flotilla/runtime';
import type { CallKind } from '../load/call-kinds.ts';
import { Ledger, refusal as refusedCall } from '../load/ledger.ts';
import { RefusalSpell } from './refusal-spell.ts';
import { type Demand, type Rank, type Refusal, Share, type Ticket, type Waiter } from './ticket.ts';
import { WorkQueue, type WorkQueueRule, type WorkQueueStats } from './work-queue.ts';

/** The work queues of an admission controller, as the metrics label them. `passes` has the bulk requests. */
export type WorkQueueName = 'writes' | 'reads' | 'passes';

/** The settings of an admission controller's work queues. */
export type AdmissionRules = Readonly<Record<WorkQueueName, WorkQueueRule>>;

const waitingRoom = { mostWaiting: 200_000, mostWaitingBytes: 512 * 1024 * 1024 };

/** Writes share syncs and raft's messages, so they need large batches. Reads gain little from each other, and delay every step of a write. */
export const defaultAdmissionRules: AdmissionRules = {
  writes: { least: 128, first: 512, most: 8_192, delayMs: 30, stuckPerRegion: 128, ...waitingRoom },
  reads: { least: 32, first: 512, most: 4_096, delayMs: 5, stuckPerRegion: 128, ...waitingRoom },
  passes: { least: 1, first: 4, most: 256, delayMs: 2, stuckPerRegion: 8, ...waitingRoom },
};

/** What an admission controller reports among the store's metrics. */
export interface AdmissionControllerStats {
  readonly workQueues: Readonly<Record<WorkQueueName, WorkQueueStats>>;
  /** The calls that clients have refused themselves, by their own reports. */
  readonly refusedByClients: number;
}

/** What the sender of a request has to do with its wait for admission. */
export interface WaitingSender {
  /** Stands for the client, where one caller passes on the requests of several. */
  readonly client?: object | undefined;
  /** Who that client is. */
  readonly clientInfo?: ClientInfo | undefined;
  /** The longest wait of a command, which has no context to say so. */
  readonly maxWaitMs?: number | undefined;
  /** Hears how long the request has waited, if it had to. */
  onWaited?(waitedMs: number): void;
  /** Whether the sender has given up meanwhile. */
  isGone?(): boolean;
}

/** A request whose sender waits for a promise. */
export interface Errand<Answer> extends Pick<Waiter, 'patienceMs' | 'isUnpaced'> {
  readonly sender?: WaitingSender | undefined;
  /** What the ledger books. */
  readonly kind?: CallKind | undefined;
  readonly request?: unknown;
  /** Does the work. */
  readonly run: (ticket: Ticket) => Promise<Answer>;
  /** Gives the answer to a request that is refused, or throws it. */
  readonly refused: (refusal: Refusal) => Answer;
}

type ControllerRuntime = Pick<Runtime, 'clock' | 'describeClient' | 'timers'>;

/** The admission controller of one store. */
export class AdmissionController {
  readonly workQueues: Readonly<Record<WorkQueueName, WorkQueue>>;
  readonly spell: RefusalSpell;
  /** The account of all calls that have passed. */
  readonly ledger: Ledger;
  /** Says who the clients in the store's own process are. */
  readonly describeOwnClient: Runtime['describeClient'];
  #refusedByClients = 0;
  readonly #tenants = new WeakMap<object, Tenant>();

  constructor(runtime: ControllerRuntime, rules: AdmissionRules = defaultAdmissionRules) {
    this.describeOwnClient = runtime.describeClient;
    this.spell = new RefusalSpell(runtime.clock);
    this.ledger = new Ledger(runtime.clock);
    const onRefusal = (): void => this.spell.note(1);
    const writes = new WorkQueue(rules.writes, runtime, { onRefusal });
    const reads = new WorkQueue(rules.reads, runtime, { onRefusal });
    const givesWay = (): boolean => writes.isCrowded || reads.isCrowded;
    this.workQueues = { writes, reads, passes: new WorkQueue(rules.passes, runtime, { givesWay, onRefusal }) };
  }

  /** The tenant for a connection, or for whatever else stands for one client. `describe` is asked at the first visit. */
  tenantOf(client: object, describe?: () => ClientInfo | undefined): Tenant {
    let tenant = this.#tenants.get(client);
    if (tenant === undefined) {
      tenant = new Tenant(this);
      tenant.client = describe?.() ?? unknownClient;
      this.#tenants.set(client, tenant);
    }
    return tenant;
  }

  /** A client that heeds the admission controller keeps its excess to itself, so only its report shows the overload. */
  noteRefusedByClient(calls: number, client = unknownClient): void {
    if (calls > 0) this.ledger.bookRefusedByClient(client, calls);
    this.#refusedByClients += calls;
    this.spell.note(calls);
  }

  stats(): AdmissionControllerStats {
    const { passes, reads, writes } = this.workQueues;
    return {
      workQueues: { writes: writes.stats(), reads: reads.stats(), passes: passes.stats() },
      refusedByClients: this.#refusedByClients,
    };
  }
}

/** One client of an admission controller. Each work queue shares its room among tenants. */
export class Tenant {
  readonly admission: AdmissionController;
  /** Who the client is. Invariant: its texts have passed `boundedClient`. */
  client = unknownClient;
  readonly #writes = new Share();
  readonly #reads = new Share();
  readonly #bulk = new Share();

  constructor(admission: AdmissionController) {
    this.admission = admission;
  }

  /** The ticket of a request. A request that begins has to end its ticket. */
  enter(demand: Demand): Ticket {
    const { workQueues } = this.admission;
    if (demand.rank === 'read') return workQueues.reads.enter(this.#reads, demand);
    if (demand.rank === 'bulk') return workQueues.passes.enter(this.#bulk, demand);
    return workQueues.writes.enter(this.#writes, demand);
  }

  /** Refuses a request of an unpaced client before it is read, if that client's overload has lasted and the request would wait in vain. */
  isTurnedAway(rank: Rank, regionId: number): boolean {
    const { reads, writes } = this.admission.workQueues;
    if (rank === 'read') return reads.turnsAway(this.#reads, regionId);
    return rank === 'write' && writes.turnsAway(this.#writes, regionId);
  }

  /** Runs a request in its turn, which is mostly at once. */
  run<Answer>(demand: Demand, errand: Errand<Answer>): Promise<Answer> {
    const { ledger } = this.admission;
    const ticket = this.enter(demand);
    // A call that has to wait is always booked.
    const calls = ticket.isIn ? ledger.draw(errand.kind) : 1;
    const startMs = calls === 0 ? 0 : ledger.nowMs();
    if (ticket.isIn) return this.#runWith(ticket, errand, startMs, 0, calls);
    return new Promise((resolve) => {
      ticket.awaitTurn({
        patienceMs: errand.patienceMs,
        isUnpaced: errand.isUnpaced,
        isGone: () => errand.sender?.isGone?.() === true,
        begin: (waitedMs) => {
          if (slowsClientDown(demand)) errand.sender?.onWaited?.(waitedMs);
          resolve(this.#runWith(ticket, errand, startMs, waitedMs, calls));
        },
        refuse: (refusal) => {
          this.bookRefusal(errand.kind, errand.request);
          resolve(Promise.resolve(refusal).then(errand.refused));
        },
      });
    });
  }

  /** Books a call of this client that has ended, as `Ledger.book` does. */
  book(kind: CallKind | undefined, request: unknown, answer: unknown, startMs: number, waitedMs = 0, calls = 1): void {
    if (kind !== undefined && calls > 0)
      this.admission.ledger.book(this.client, kind, request, answer, startMs, waitedMs, calls);
  }

  bookRefusal(kind: CallKind | undefined, request: unknown): void {
    this.book(kind, request, refusedCall, 0);
  }

  #runWith<Answer>(
    ticket: Ticket,
    errand: Errand<Answer>,
    startMs: number,
    waitedMs: number,
    calls: number,
  ): Promise<Answer> {
    const end = (answer?: Answer): void => {
      ticket.end();
      this.book(errand.kind, errand.request, answer, startMs, waitedMs, calls);
    };
    try {
      const answer = errand.run(ticket);
      answer.then(end, () => end());
      return answer;
    } catch (error) {
      end();
      return Promise.reject(error);
    }
  }
}

/** Whether a client is told of a request's wait. A bulk request waits long by design, and must not slow down its client's other calls. */
export function slowsClientDown({ rank }: Demand): boolean {
  return rank !== 'bulk';
}

const controllers = new WeakMap<object, AdmissionController>();

/** The admission controller of a store, which is made when it is first asked for. `rules` count only then. */
export function openAdmissionController(
  store: object,
  runtime: ControllerRuntime,
  rules?: AdmissionRules,
): AdmissionController {
  return controllers.getOrInsertComputed(store, () => new AdmissionController(runtime, rules));
}

/** The admission controller of a store, if one has been opened. */
export function admissionControllerOf(store: object): AdmissionController | undefined {
  return controllers.get(store);
}
