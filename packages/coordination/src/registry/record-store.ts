import { isBackendError } from '../backend/backend-error.ts';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import type { Compare, Operation } from '../backend/transaction.ts';
import { ConflictError } from '../coordination-error.ts';
import { NotRegisteredError } from './registry-error.ts';
import type { ServiceInfo } from './service-info.ts';
import type { ServiceLayout } from './service-layout.ts';
import { decodeRecord, encodeRecord, type ServiceRecord } from './service-record.ts';

/** The most attempts of a write that others keep overtaking. */
const maxAttempts = 64;

/** A record as it stands. */
export interface StoredRecord {
  /** Unset when the value is not a valid record. */
  readonly record: ServiceRecord | undefined;
  readonly modRevision: bigint;
  readonly leaseId: bigint;
}

/** A record that was written. */
export interface WrittenRecord {
  readonly info: ServiceInfo;
  readonly revision: bigint;
}

/** Which instance, and until when the caller waits. */
export interface RecordTarget {
  readonly name: string;
  readonly instanceId: string;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Reads and writes records of instances. Each write replaces exactly the version that was read before it. So one whose answer
 * was lost can be tried again: either it took effect and is found, or the next attempt makes it void.
 */
export class RecordStore {
  readonly #backend: CoordinationBackend;
  readonly #layout: ServiceLayout;

  constructor(backend: CoordinationBackend, layout: ServiceLayout) {
    this.#backend = backend;
    this.#layout = layout;
  }

  async read({ name, instanceId, signal }: RecordTarget): Promise<{
    readonly stored: StoredRecord | undefined;
    readonly revision: bigint;
  }> {
    const key = this.#layout.instanceKey(name, instanceId);
    const { kvs, revision } = await this.#backend.range({ key }, { signal });
    const kv = kvs[0];
    if (kv === undefined) return { stored: undefined, revision };
    const { modRevision, leaseId, value } = kv;
    return { stored: { record: decodeRecord(name, instanceId, value), modRevision, leaseId }, revision };
  }

  /** The revision at which an instance's maintenance was marked; 0 without a mark. */
  async readMaintenance({ name, instanceId, signal }: RecordTarget): Promise<bigint> {
    const { kvs } = await this.#backend.range({ key: this.#layout.maintenanceKey(name, instanceId) }, { signal });
    return kvs[0]?.modRevision ?? 0n;
  }

  /** Removes the mark of an instance that is not registered. Returns whether there was one. */
  async endMaintenance(target: RecordTarget): Promise<boolean> {
    const { name, instanceId, signal } = target;
    const key = this.#layout.maintenanceKey(name, instanceId);
    for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
      const { stored } = await this.read(target);
      if (stored?.record?.isLeaving === false) return false;
      if ((await this.readMaintenance(target)) === 0n) return attempt > 0;
      const isAbsent = unchanged(this.#layout.instanceKey(name, instanceId), stored?.modRevision ?? 0n);
      if ((await this.#transact([isAbsent], [{ type: 'delete', key }], signal)) !== undefined) return true;
    }
    throw this.#overtaken(target);
  }

  /**
   * Replaces the version that was read by a record on a lease; undefined when that version or the mark has changed. An unknown outcome counts as a failure
   * too: the caller reads again to find out.
   */
  async acquire(
    { name, instanceId, signal }: RecordTarget,
    before: { readonly stored: StoredRecord | undefined; readonly markedAt: bigint },
    record: ServiceRecord,
    leaseId: bigint,
  ): Promise<bigint | undefined> {
    const key = this.#layout.instanceKey(name, instanceId);
    const mark = this.#layout.maintenanceKey(name, instanceId);
    const compare = [unchanged(key, before.stored?.modRevision ?? 0n), unchanged(mark, before.markedAt)];
    return await this.#transact(compare, [{ type: 'put', key, value: encodeRecord(record), leaseId }], signal);
  }

  /**
   * Replaces a record by the result of `change`, and leaves its lease as it is; writes nothing when that is undefined. The same
   * write sets or removes the mark of maintenance, if `isMarked` is given.
   *
   * @throws {NotRegisteredError} with code `conflict`.
   * @throws {BackendError}
   */
  async modify(
    target: RecordTarget,
    change: (record: ServiceRecord, stored: StoredRecord) => ServiceRecord | undefined,
    isMarked?: boolean,
  ): Promise<WrittenRecord> {
    const { name, instanceId, signal } = target;
    const key = this.#layout.instanceKey(name, instanceId);
    for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
      const { stored, revision: readRevision } = await this.read(target);
      const record = stored?.record;
      if (stored === undefined || record === undefined || record.isLeaving) {
        throw new NotRegisteredError(name, instanceId);
      }
      const changed = change(record, stored);
      if (changed === undefined) return { info: record.info, revision: readRevision };
      const writes = [rewrite(key, changed)];
      const mark = this.#layout.maintenanceKey(name, instanceId);
      if (isMarked === true) writes.push({ type: 'put', key: mark, value: new Uint8Array(0) });
      if (isMarked === false) writes.push({ type: 'delete', key: mark });
      const revision = await this.#transact([unchanged(key, stored.modRevision)], writes, signal);
      if (revision !== undefined) return { info: changed.info, revision };
    }
    throw this.#overtaken(target);
  }

  /**
   * Marks an instance as leaving, so that watchers do not take its deletion for a crash. Returns the revision of the record; undefined when
   * there is none. With `leaseId`, only a record that is attached to this lease.
   */
  async markLeaving(target: RecordTarget, leaseId?: bigint): Promise<bigint | undefined> {
    const key = this.#layout.instanceKey(target.name, target.instanceId);
    for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
      const { stored } = await this.read(target);
      if (stored === undefined || (leaseId !== undefined && stored.leaseId !== leaseId)) return undefined;
      const { record, modRevision } = stored;
      if (record === undefined || record.isLeaving) return modRevision;
      const revision = await this.#write(rewrite(key, { ...record, isLeaving: true }), modRevision, target.signal);
      if (revision !== undefined) return revision;
    }
    throw this.#overtaken(target);
  }

  /** Marks a record as leaving and deletes it. Returns whether it was there. */
  async remove(target: RecordTarget): Promise<boolean> {
    const key = this.#layout.instanceKey(target.name, target.instanceId);
    for (let attempt = 0; attempt < maxAttempts; attempt += 1) {
      const modRevision = await this.markLeaving(target);
      if (modRevision === undefined) return attempt > 0;
      if ((await this.#write({ type: 'delete', key }, modRevision, target.signal)) !== undefined) return true;
    }
    throw this.#overtaken(target);
  }

  #overtaken({ instanceId }: RecordTarget): ConflictError {
    return new ConflictError(`instance ${JSON.stringify(instanceId)}: others keep changing its record`);
  }

  /** Changes a key that is still at `modRevision`. Returns the revision of the change; undefined unless it was certainly made. */
  #write(change: KeyChange, modRevision: bigint, signal: AbortSignal | undefined): Promise<bigint | undefined> {
    return this.#transact([unchanged(change.key, modRevision)], [change], signal);
  }

  async #transact(
    compare: Compare[],
    success: KeyChange[],
    signal: AbortSignal | undefined,
  ): Promise<bigint | undefined> {
    try {
      const { succeeded, revision } = await this.#backend.transact({ compare, success }, { signal });
      return succeeded ? revision : undefined;
    } catch (error) {
      if (isBackendError(error, 'outcomeUnknown') && signal?.aborted !== true) return undefined;
      throw error;
    }
  }
}

type KeyChange = Extract<Operation, { type: 'put' | 'delete' }>;

function unchanged(key: Uint8Array, modRevision: bigint): Compare {
  return { key, result: '=', target: 'modRevision', modRevision };
}

function rewrite(key: Uint8Array, record: ServiceRecord): KeyChange {
  return { type: 'put', key, value: encodeRecord(record), keepLease: true };
}
