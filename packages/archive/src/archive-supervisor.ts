// The store that leads the region with the record of the archive is the cluster's writer. Every node has a supervisor, which starts a writer
// when its store begins to lead there, and serves the calls that start and stop the archive. The writer's code is loaded only then.
import { isDeepStrictEqual } from 'node:util';
import { errorpb, flotillapb } from '@flotilla/protocol';
import type { RaftStore } from '@flotilla/raftstore';
import { Deadline, type Runtime, Semaphore, type TimerHandle } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { answerOf, type StartOptions } from './archive-calls.ts';
import { ArchiveHandover, type HandoverOptions } from './archive-handover.ts';
import { completedSettings, orderOf, settingsOf } from './archive-order.ts';
import { type ArchiveSettings, checkedRemoteSettings, checkedSettings } from './archive-settings.ts';
import { BackupError } from './backup-error.ts';
import { directoryIdOf } from './directory-id.ts';
import type { ArchiveWriter, ArchiveWriterOptions, WriterSurroundings } from './write/archive-writer.ts';
import { Ledger, type LedgerStore } from './write/ledger.ts';

/** The dependencies of a supervisor. */
export interface ArchiveSupervisorOptions extends Pick<HandoverOptions, 'askToProbe'> {
  readonly store: LedgerStore & Pick<RaftStore, 'storeId' | 'leadershipChanges' | 'regionChanges'>;
  readonly runtime: Runtime;
  readonly schedulerClient: Pick<SchedulerClient, 'getAllStores'>;
  /** No archive may lie in it. */
  readonly dataDirectory?: string | undefined;
  /** Called for each writer. */
  readonly surroundings: () => WriterSurroundings;
  /** A simulation has the class loaded, since an import would take real time. */
  readonly loadWriter?: () => Promise<typeof ArchiveWriter>;
}

type Answer = Promise<flotillapb.ArchiveResponse>;
type Status = flotillapb.ArchiveStatus | undefined;

/** Changes of regions come in bursts, and one look serves a burst. */
const lookAfterMs = 100;
/** The time for each of the two steps of a start. */
const startTimeoutMs = 12_000;
/** How long `stop` and `flush` wait for a target that fails. */
const patienceMs = 5_000;

/** Runs the writer of a cluster's archive on one node, whenever it is that node's turn. */
export class ArchiveSupervisor {
  /** What the latest `finish` has left undone, unless another node will make up for it. */
  shortfall: BackupError | undefined;
  readonly #options: ArchiveSupervisorOptions;
  /** Whatever starts or ends a writer takes its turn here. */
  readonly #turns = new Semaphore(1);
  /** A call may outlast its caller's attempt. The next attempt joins it. */
  readonly #calls = new Map<string, Answer>();
  readonly #closing = new AbortController();
  readonly #subscriptions: readonly { unsubscribe(): void }[];
  readonly #handover: ArchiveHandover;
  readonly #directoryId: string | undefined;
  #ledger: Ledger | undefined;
  #writer: ArchiveWriter | undefined;
  #timer: TimerHandle | undefined;

  constructor(options: ArchiveSupervisorOptions) {
    const { leadershipChanges, regionChanges } = options.store;
    this.#options = options;
    this.#directoryId = directoryIdOf(options.dataDirectory);
    this.#handover = new ArchiveHandover(options);
    this.#subscriptions = [leadershipChanges.subscribe(this.#lookSoon), regionChanges.subscribe(this.#lookSoon)];
    this.#lookSoon();
  }

  /** `undefined` unless the cluster has an archive, and it is this node's turn. */
  status(): Status {
    const { clock } = this.#options.runtime;
    const { storeId } = this.#options.store;
    const order = this.#ledger?.record.order;
    if (this.#ledger?.isHeld !== true || order === undefined) return undefined;
    if (this.#writer !== undefined) return { ...this.#writer.status(), storeId };
    const { keepMs = 0, keyFile, url } = settingsOf(order);
    const lagMs = Math.max(0, Math.round(clock.wallMs() - this.#ledger.takenMs));
    const isInherited = order.clusterId !== this.#ledger.clusterId;
    const problem = isInherited
      ? 'the archive was started in the cluster that this one was recovered from; start or stop it here'
      : '';
    return flotillapb.ArchiveStatus.create({
      url,
      keepMs,
      isEncrypted: keyFile !== undefined,
      lagMs,
      problem,
      trouble: isInherited ? flotillapb.ArchiveTrouble.NotTheWriter : flotillapb.ArchiveTrouble.NoTrouble,
      storeId,
    });
  }

  /** Whether it is this node's turn, and the cluster has no archive. */
  get hasNoArchive(): boolean {
    return this.#ledger?.isHeld === true && this.#ledger.record.order === undefined;
  }

  startArchive({ context: _, ...request }: flotillapb.StartArchiveRequest): Answer {
    const { answersKnocks, intervalMs, keepMs, keyFile, url } = request;
    const given = {
      url,
      keepMs: keepMs || undefined,
      keyFile: keyFile || undefined,
      intervalMs: intervalMs || undefined,
      answersKnocks,
    };
    return this.#inTurn(JSON.stringify(request), (ledger) =>
      this.#start(ledger, checkedRemoteSettings(given, this.#options.dataDirectory), request),
    );
  }

  stopArchive(): Answer {
    return this.#inTurn('stop', (ledger) => this.#stop(ledger));
  }

  flushArchive(): Answer {
    return this.#asLeader(async () => {
      await this.#writer?.complete('restorable', { patienceMs, signal: this.#closing.signal });
      return this.status();
    });
  }

  getArchive(): Answer {
    return this.#asLeader(async () => this.status());
  }

  /** Tells the writer on another node whether this node could write the archive. */
  probeArchive(request: flotillapb.ProbeArchiveRequest): Answer {
    return answerOf(() => this.#handover.probe(request, this.#closing.signal).then(() => undefined));
  }

  /** Gives the writer up to `timeoutMs` for the changes that are left, because the node is about to stop. Never rejects. */
  async finish(timeoutMs: number): Promise<void> {
    const writer = this.#writer;
    const hasHeirs = this.#ledger?.hasOtherReplicas === true;
    using deadline = new Deadline(this.#options.runtime, { timeoutMs });
    this.shortfall = undefined;
    await writer?.complete('changes', { patienceMs: 0, signal: deadline.signal }).catch(() => {
      const shortfall = writer.shortfall();
      // The next writer reads the same changes, but it meets the same target.
      if (!hasHeirs || shortfall.cause instanceof BackupError) this.shortfall = shortfall;
    });
  }

  async close(): Promise<void> {
    this.#closing.abort(new Error('the node is closing'));
    this.#timer?.cancel();
    for (const subscription of this.#subscriptions) subscription.unsubscribe();
    // This also ends the wait of a start that has the turn.
    await this.#writer?.close();
    await this.#turns.run(undefined, () => this.#endWriter());
  }

  readonly #lookSoon = (): void => {
    if (this.#closing.signal.aborted) return;
    const { logger, timers } = this.#options.runtime;
    this.#timer ??= timers.after(lookAfterMs, () => {
      this.#timer = undefined;
      this.#turns
        .run(undefined, () => this.#look())
        .catch((error: unknown) => logger.error('the writer of the archive could not be started', { error }));
    });
  };

  /** Starts or ends the writer, as the store's role and the record demand. */
  async #look(): Promise<void> {
    const { runtime, store } = this.#options;
    // No change tells of the end of a region that was merged away.
    if (Ledger.isBeingMerged(store)) this.#lookSoon();
    if (this.#ledger?.isHeld !== true) {
      await this.#endWriter();
      const taken = this.#closing.signal.aborted
        ? undefined
        : Ledger.take(store, { isAlone: false, clock: runtime.clock, directoryId: this.#directoryId });
      if (taken === 'notYet') this.#lookSoon();
      this.#ledger = taken === 'notYet' ? undefined : taken;
    }
    const ledger = this.#ledger;
    const order = ledger?.record.order;
    if (ledger === undefined || order?.clusterId !== ledger.clusterId || this.#writer !== undefined) return;
    runtime.logger.info('this node takes over the writing of the archive', { url: order.url });
    await this.#beginWriter({ ledger, settings: settingsOf(order), beginsAnew: 'never' });
  }

  async #start(ledger: Ledger, given: ArchiveSettings, request: StartOptions): Promise<Status> {
    const { clusterId, record } = ledger;
    const settings = completedSettings(given, record.order);
    if (record.order?.clusterId === clusterId && record.order.url !== settings.url) {
      throw new BackupError(
        'archiveInUse',
        `the cluster writes to the archive ${record.order.url}; stop that one first`,
      );
    }
    const running = this.#writer;
    const isSame = isDeepStrictEqual(
      running && checkedSettings({ ...running.settings, keepMs: running.keepMs }),
      settings,
    );
    // A writer that the node has begun by itself may not know yet whether it has the archive.
    const isWell = running?.isSeated === true && running.status().problem === '';
    if (!isSame || !isWell || request.takeOver) {
      if (!(await this.#restart(ledger, settings, request))) return undefined;
    }
    await ledger.save({ order: orderOf({ ...settings, keepMs: this.#writer?.keepMs ?? settings.keepMs }, clusterId) });
    return this.status();
  }

  /** Begins a writer with new settings. Resolves with false for a trial copy. */
  async #restart(ledger: Ledger, settings: ArchiveSettings, request: StartOptions): Promise<boolean> {
    const { allowsOutage = false, isUnattended = false, takeOver } = request;
    const isFresh = isUnattended && !allowsOutage;
    const acquiring = { isFresh, isUnused: isFresh, takeOver };
    const beginsAnew = isUnattended ? 'never' : 'atFirst';
    const isOrdered = ledger.record.order?.clusterId === ledger.clusterId;
    try {
      await this.#endWriter();
      const writer = await this.#beginWriter({ ledger, settings, acquiring, beginsAnew });
      const outcome = await writer
        .outcomeOfStart({ allowsOutage, timeoutMs: startTimeoutMs })
        .catch((error: unknown) => {
          // A full target takes no file until the new `keep` has made room.
          if (!isOrdered || !writer.hasOwnership) throw error;
        });
      if (outcome === 'trial') await this.#endWriter();
      return outcome !== 'trial';
    } catch (error) {
      // The archive goes on as it was ordered before, if it was.
      await this.#endWriter();
      this.#lookSoon();
      throw error;
    }
  }

  async #stop(ledger: Ledger): Promise<Status> {
    const completing = this.#writer?.complete('final', { patienceMs, signal: this.#closing.signal });
    const problem = await completing?.then(
      () => undefined,
      (error: Error) => error.message,
    );
    const status = this.status();
    await this.#endWriter();
    await ledger.save({ order: undefined });
    return status && { ...status, problem: problem ?? '' };
  }

  async #beginWriter(options: Omit<ArchiveWriterOptions, keyof WriterSurroundings>): Promise<ArchiveWriter> {
    const Writer = await (this.#options.loadWriter ?? importWriter)();
    this.#closing.signal.throwIfAborted();
    this.#writer = new Writer({ ...this.#options.surroundings(), ...options });
    this.#handover.watch(options.ledger, () => this.status());
    return this.#writer;
  }

  async #endWriter(): Promise<void> {
    this.#handover.stop();
    await this.#writer?.close();
    this.#writer = undefined;
  }

  #inTurn(name: string, work: (ledger: Ledger) => Promise<Status>): Answer {
    const answer =
      this.#calls.get(name) ??
      this.#turns
        .run(undefined, async () => {
          // A restore writes the record past the ledger, though only into a cluster that has had no archive.
          if (this.#writer === undefined && this.#ledger?.record.archives.length === 0) this.#ledger = undefined;
          await this.#look();
          return this.#asLeader(work);
        })
        .finally(() => this.#calls.delete(name));
    this.#calls.set(name, answer);
    return answer;
  }

  /** A store that does not lead, before the work or after it, sends the caller on. */
  async #asLeader(work: (ledger: Ledger) => Promise<Status>): Answer {
    const ledger = this.#ledger;
    const answer = ledger?.isHeld === true ? await answerOf(() => work(ledger)) : undefined;
    if (answer !== undefined && ledger?.isHeld === true && !this.#closing.signal.aborted) return answer;
    const regionError = errorpb.Error.create({
      message: 'this store does not write the archive',
      notLeader: errorpb.NotLeader.create(),
    });
    return flotillapb.ArchiveResponse.create({ regionError });
  }
}

async function importWriter(): Promise<typeof ArchiveWriter> {
  return (await import('./write/archive-writer.ts')).ArchiveWriter;
}
