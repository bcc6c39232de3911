import { freesSpace } from '@flotilla/coordination/machine';
import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { etcdError } from '../etcd-error.ts';
import type { MachineAccess } from './machine-access.ts';
import { decodeAnswer } from './machine-answer.ts';

const { Command, Query } = coordinationpb;
const { AlarmRequest, AlarmRequestAlarmAction, AlarmType } = etcdserverpb;

const usageQuery = Query.encode(Query.create({ administration: {} }));
const alarmsQuery = Query.encode(Query.create({ alarm: AlarmRequest.create() }));
const lookEveryMs = 100;

/** How large the machine's data may grow. A limit that is 0 or missing is none. */
export interface SpaceLimits {
  /** Bytes of keys and values, history included, as with etcd's `--quota-backend-bytes`. */
  readonly quotaBytes?: number | undefined;
  /** Bytes of the heap for the index of keys, their changes and leases. */
  readonly maxHeapBytes?: number | undefined;
}

/** The dependencies of a `SpaceGuard`. */
export interface SpaceGuardOptions extends SpaceLimits {
  readonly machine: MachineAccess;
  readonly memberId: number;
  readonly runtime: Runtime;
}

/**
 * Raises etcd's alarm `NOSPACE` when the data of this store's replica grow beyond the store's limits. Stores may have different limits, so
 * no replica refuses a command by its own; the alarm is in the log, and all refuse the same commands after it.
 */
export class SpaceGuard {
  readonly #options: SpaceGuardOptions;
  readonly #timer: TimerHandle | undefined;
  readonly #closing = new AbortController();
  /** The share of the nearer limit that was used at the last look. */
  #used = 0;
  /** The replica's applied index at the last look that had an answer. */
  #lookedAtIndex: number | undefined;
  #raising: Promise<boolean> | undefined;

  constructor(options: SpaceGuardOptions) {
    this.#options = options;
    const { quotaBytes, maxHeapBytes, runtime } = options;
    if (!quotaBytes && !maxHeapBytes) return;
    this.#timer = runtime.timers.every(lookEveryMs, () => {
      this.#look().catch((error: unknown) =>
        runtime.logger.debug('the space of coordination cannot be checked now', { error }),
      );
    });
  }

  /** Whether commands have to pass `admit`. */
  get isFull(): boolean {
    return this.#used > 1;
  }

  /** Raises the alarm again if it was disarmed too early. @throws {EtcdError} `noSpace` for a command that adds to data which are too large. */
  async admit(command: Uint8Array): Promise<void> {
    if (!freesSpace(command) && (await this.#raiseIfFull())) throw etcdError('noSpace');
  }

  close(): void {
    this.#timer?.cancel();
    this.#closing.abort();
  }

  /** Sees the growth that any protocol causes, through any store. */
  async #look(): Promise<void> {
    const { machine } = this.#options;
    const { appliedIndex } = machine.replica;
    // The data grow only by the log. They may shrink later than the entry that compacts them.
    if (appliedIndex !== undefined && appliedIndex === this.#lookedAtIndex && !this.isFull) return;
    const answer = await machine.readHere(usageQuery);
    this.#lookedAtIndex = answer === undefined ? undefined : appliedIndex;
    const before = this.#used;
    this.#used = answer === undefined ? 0 : this.#shareOf(decodeAnswer(answer).administration);
    if (this.isFull && this.#used > before) await this.#raiseIfFull();
  }

  #shareOf(usage: coordinationpb.AdministrationAnswer | undefined): number {
    const { quotaBytes, maxHeapBytes } = this.#options;
    const { recordBytes = 0, heapBytes = 0 } = usage ?? {};
    return Math.max(quotaBytes ? recordBytes / quotaBytes : 0, maxHeapBytes ? heapBytes / maxHeapBytes : 0);
  }

  #raiseIfFull(): Promise<boolean> {
    this.#raising ??= this.#raise().finally(() => {
      this.#raising = undefined;
    });
    return this.#raising;
  }

  /** Returns whether the alarm is raised. Reads linearizably, because a replica that catches up passes through sizes of the past. */
  async #raise(): Promise<boolean> {
    const { machine, memberId, quotaBytes, maxHeapBytes, runtime } = this.#options;
    const alarms = decodeAnswer(await machine.read(alarmsQuery)).alarm?.alarms ?? [];
    if (alarms.some(({ alarm }) => alarm === AlarmType.NOSPACE)) return true;
    const usage = decodeAnswer(await machine.read(usageQuery)).administration;
    if (this.#shareOf(usage) <= 1) return false;
    const alarm = { action: AlarmRequestAlarmAction.ACTIVATE, memberID: BigInt(memberId), alarm: AlarmType.NOSPACE };
    decodeAnswer(await machine.write(Command.encode(Command.create({ alarm }))));
    runtime.logger.error(
      'coordination is out of space, and refuses puts and new leases: delete keys and compact, or raise the limit ' +
        "(--etcd-quota-backend-bytes, or Node's --max-old-space-size); then run `etcdctl alarm disarm`",
      { recordBytes: usage?.recordBytes, quotaBytes, heapBytes: usage?.heapBytes, maxHeapBytes },
    );
    return true;
  }
}
