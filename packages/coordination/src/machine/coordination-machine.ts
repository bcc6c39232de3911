import { coordinationpb, WireError } from '@flotilla/protocol';
import type {
  MachineBatch,
  MachineLeadership,
  MachineSubscription,
  RegionMachine,
  RegionMachineHost,
  RegionMachineKind,
} from '@flotilla/raftstore';
import { poll, retryPolicies } from '@flotilla/runtime';
import { AccountsFollowers } from './accounts-subscription.ts';
import { runCommand } from './command-run.ts';
import { freesSpace } from './frees-space.ts';
import { ImageWriter } from './image-writer.ts';
import type { LeaseNotes } from './inherited-leases.ts';
import { LargeAnswer } from './large-answer.ts';
import type { Lease } from './lease-table.ts';
import { Lessor } from './lessor.ts';
import { loadStore } from './load-store.ts';
import { type CoordinationMachineConfig, completeMachineConfig } from './machine-config.ts';
import { MachineDump } from './machine-dump.ts';
import { MachineError } from './machine-error.ts';
import { MvccStore } from './mvcc-store.ts';
import { runQuery } from './query-run.ts';
import { machineRange } from './record-key.ts';
import { checkDepth, maxRequestBytes } from './request-check.ts';
import { SinglePiece } from './single-piece.ts';
import { runAtOnce, StepMeter, type Steps, Turns } from './steps.ts';
import { Upkeep } from './upkeep.ts';
import { WatchHub } from './watch-hub.ts';

type LoadListener = (loading: Promise<unknown>) => void;

/**
 * The state machine of coordination: etcd's model of keys with revisions, leases and watches, on a region of its own. Its calls
 * are `coordinationpb.Command` and `Query`, answered by `Answer`; a refusal is an answer too.
 *
 * @param onLoad Is given each load of a replica's state as it begins.
 * @param leaseNotes Gives the notes of a directory whose replica is the only one.
 */
export function createCoordinationMachine(
  config: Partial<CoordinationMachineConfig> = {},
  onLoad?: LoadListener,
  leaseNotes?: () => LeaseNotes | undefined,
): RegionMachineKind {
  const complete = completeMachineConfig(config);
  return {
    name: 'coordination',
    range: machineRange,
    freesSpace,
    create: (host) => new CoordinationMachine(host, complete, onLoad, leaseNotes),
  };
}

class CoordinationMachine implements RegionMachine {
  readonly #host: RegionMachineHost;
  readonly #config: Required<CoordinationMachineConfig>;
  readonly #onLoad: LoadListener | undefined;
  readonly #lessor: Lessor;
  readonly #watches: WatchHub;
  readonly #upkeep: Upkeep;
  readonly #turns: Turns;
  readonly #largeAnswers = new Set<LargeAnswer>();
  readonly #accountsFollowers = new AccountsFollowers(() => this.#store.accounts);
  #store: MvccStore;
  #images: ImageWriter | undefined;
  /** Those who wait until the database has what was applied; `undefined` while it has. */
  #awaitingWrite: (() => void)[] | undefined;
  /** The entry whose calls are being applied, and how many of them were. */
  #entry = { index: -1, calls: 0 };
  /** Counts the work of all calls of one batch. */
  #meter = new StepMeter();
  /** The ticks that have come between the steps of the call that is being applied; `undefined` between calls. */
  #ticksInCall: number | undefined;

  constructor(
    host: RegionMachineHost,
    config: Required<CoordinationMachineConfig>,
    onLoad?: LoadListener,
    leaseNotes?: () => LeaseNotes | undefined,
  ) {
    this.#onLoad = onLoad;
    this.#host = host;
    this.#config = config;
    this.#store = new MvccStore({ reader: host.reader, recentBytes: config.recentBytes });
    const { clock, timers } = host.runtime;
    this.#turns = new Turns(timers);
    this.#lessor = new Lessor({
      clock,
      leases: () => this.#store.leases,
      expire: (leases) => this.#expire(leases),
      standstillMs: config.standstillMs,
      expireBatch: config.expireBatch,
      notes: leaseNotes,
    });
    this.#watches = new WatchHub({
      store: () => this.#store,
      reader: host.reader,
      clock,
      turns: this.#turns,
      pieceBytes: config.pieceBytes,
      progressIntervalMs: config.progressIntervalMs,
    });
    this.#upkeep = new Upkeep(config, {
      clock,
      notes: host.notes,
      store: () => this.#store,
      propose: (command) => this.#propose(command),
    });
  }

  async load(): Promise<void> {
    this.#watches.beginReset();
    const { imageAfterBytes, recentBytes } = this.#config;
    const { cache } = this.#host;
    const loading = loadStore(this.#host, this.#turns, recentBytes);
    this.#onLoad?.(loading);
    const { store, reach } = await loading;
    const whenWritten = (): Promise<void> => this.#whenWritten();
    this.#images = cache && new ImageWriter({ store, cache, turns: this.#turns, imageAfterBytes, whenWritten }, reach);
    store.leases.observer = this.#lessor;
    this.#lessor.follow(undefined);
    this.#store = store;
    this.#watches.endReset();
    this.#accountsFollowers.wake();
  }

  apply(payload: Uint8Array, index: number, batch: MachineBatch): Uint8Array {
    return runAtOnce(this.applyInSteps(payload, index, batch));
  }

  *applyInSteps(payload: Uint8Array, index: number, batch: MachineBatch): Steps<Uint8Array> {
    if (this.#entry.index !== index) this.#entry = { index, calls: 0 };
    const position = this.#entry.calls;
    this.#entry.calls += 1;
    this.#awaitingWrite ??= [];
    this.#ticksInCall = 0;
    try {
      if (this.isReplaced) throw new MachineError('Restoring');
      checkDepth(payload, 'command');
      const command = coordinationpb.Command.decode(payload);
      // A record is larger than the request that made it.
      if (command.restore === undefined) checkSize(payload);
      if (command.purge !== undefined) for (const answer of this.#largeAnswers) yield* answer.beforePurge();
      const store = this.#store;
      const { compactRevision } = store;
      const answer = yield* runCommand(
        { store, batch, index, position, watches: this.#watches, meter: this.#meter },
        command,
      );
      if (store.compactRevision !== compactRevision) this.#watches.forgetPieces();
      if (command.account !== undefined) this.#accountsFollowers.wake();
      return answer;
    } catch (error) {
      return coordinationpb.Answer.encode(refusalOf(error));
    } finally {
      this.#ticksInCall = undefined;
    }
  }

  get isReplaced(): boolean {
    return this.#store.isReplaced;
  }

  written(): void {
    this.#store.recent.written();
    this.#meter = new StepMeter();
    for (const resume of this.#awaitingWrite ?? []) resume();
    this.#awaitingWrite = undefined;
  }

  read(payload: Uint8Array, leadership: MachineLeadership | undefined): Uint8Array {
    if (leadership !== undefined) this.#lessor.follow(leadership);
    const lessor = leadership === undefined ? undefined : this.#lessor;
    return answering(() => runQuery({ store: this.#store, lessor, watches: this.#watches }, decodeQuery(payload)));
  }

  tick(leadership: MachineLeadership | undefined): void {
    if (this.#ticksInCall !== undefined) this.#ticksInCall += 1;
    // Renewals wait behind a long call, so its time must not count against the leases.
    if ((this.#ticksInCall ?? 0) > 1) this.#lessor.standStill(leadership);
    else this.#lessor.tick(leadership);
    this.#store.recent.tick();
    this.#upkeep.tick(leadership !== undefined);
    this.#watches.tick();
    this.#images?.tick(this.#host.runtime.clock.monotonicMs());
  }

  async catchUp(leadership: MachineLeadership, signal: AbortSignal): Promise<void> {
    this.tick(leadership);
    await this.#upkeep.catchUp(signal);
    const isIdle = (): boolean => !this.#lessor.isProposing && this.#images?.isWriting !== true;
    await poll(this.#host.runtime, { policy: retryPolicies.inProcess, signal }, isIdle);
  }

  subscribe(payload: Uint8Array): MachineSubscription {
    const { accounts, dump, query } = decodeSubscription(payload);
    if (accounts !== undefined) return this.#accountsFollowers.subscribe();
    if (dump !== undefined)
      return new MachineDump(
        this.#host.reader,
        this.#store.compactRevision,
        this.#ticksInCall === undefined ? undefined : this.#whenWritten(),
        dump.afterRevision,
      );
    if (query.length > 0) return this.#answerHere(query);
    return this.#watches.subscribe(payload);
  }

  close(): void {
    this.#lessor.follow(undefined);
    this.#watches.close();
    this.#accountsFollowers.close();
    this.#images?.close();
  }

  async #whenWritten(): Promise<void> {
    const waiting = this.#awaitingWrite;
    if (waiting !== undefined) await new Promise<void>((resolve) => waiting.push(resolve));
  }

  #answerHere(payload: Uint8Array): MachineSubscription {
    try {
      const query = decodeQuery(payload);
      if (query.largeAnswer === coordinationpb.LargeAnswer.InPieces)
        return new LargeAnswer(this.#store, query, this.#turns, this.#largeAnswers);
      const answer = runQuery({ store: this.#store, lessor: undefined, watches: this.#watches }, query);
      return new SinglePiece(coordinationpb.Answer.encode(answer));
    } catch (error) {
      return new SinglePiece(coordinationpb.Answer.encode(refusalOf(error)));
    }
  }

  async #expire(leases: readonly Lease[]): Promise<void> {
    const expiring = leases.map(({ id, grantIndex }) => ({ id, grantIndex }));
    await this.#propose({ expire: { leases: expiring } });
  }

  /** Logs a command of the machine's own. Whether it took effect shows in the store. */
  async #propose(command: Partial<coordinationpb.Command>): Promise<void> {
    const payload = coordinationpb.Command.encode(coordinationpb.Command.create(command));
    try {
      await this.#host.propose(payload);
    } catch (error) {
      this.#host.runtime.logger.warn('a proposal of the coordination machine failed', { error });
    }
  }
}

/** Decodes the fields of a subscription other than a watch. Malformed bytes give an empty message; the watch hub refuses them. */
function decodeSubscription(payload: Uint8Array): coordinationpb.Subscription {
  try {
    return coordinationpb.Subscription.decode(payload);
  } catch (error) {
    if (error instanceof WireError) return coordinationpb.Subscription.create();
    throw error;
  }
}

function decodeQuery(payload: Uint8Array): coordinationpb.Query {
  checkSize(payload);
  checkDepth(payload, 'query');
  return coordinationpb.Query.decode(payload);
}

function checkSize(payload: Uint8Array): void {
  if (payload.length > maxRequestBytes) throw new MachineError('RequestTooLarge');
}

/** The answer as bytes; a refusal, and a payload that is not a call, are answers too. */
function answering(run: () => coordinationpb.Answer): Uint8Array {
  try {
    return coordinationpb.Answer.encode(run());
  } catch (error) {
    return coordinationpb.Answer.encode(refusalOf(error));
  }
}

/** Any other error is a defect, and is thrown again. */
function refusalOf(error: unknown): coordinationpb.Answer {
  if (error instanceof MachineError) return error.toAnswer();
  if (error instanceof WireError) return new MachineError('Malformed').toAnswer();
  throw error;
}
