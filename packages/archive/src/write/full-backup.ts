import {
  type BackupPage,
  type BackupSnapshot,
  type BackupSource,
  backUpCluster,
  UnavailableError,
} from '@flotilla/client';
import { parseRecordKey } from '@flotilla/coordination/machine';
import { coordinationpb } from '@flotilla/protocol';
import { assert } from '@flotilla/runtime';
import { type ChangeFileHeader, encodeJson, type Manifest } from '../format/file-content.ts';
import { manifestFileOf, partFileOf } from '../format/file-names.ts';
import { isMachineRecord } from '../machine-records.ts';
import { isRawKey } from '../raw-keys.ts';
import type { ArchivedDatabase } from './archived-database.ts';
import type { ChangeLog, StoredMark } from './change-log.ts';
import type { ChangeRounds } from './change-rounds.ts';
import type { SessionParts } from './session-parts.ts';

/** The parts of a session that a full backup needs. */
export interface BackupParts extends SessionParts {
  readonly database: ArchivedDatabase;
  readonly log: ChangeLog;
  readonly rounds: ChangeRounds;
  /** Hears that the times from now on can be restored, once the backup under way is complete. */
  readonly onBackupBegun: () => void;
}

/** An election or a merge may have to end first. */
const snapshotTimeoutMs = 30_000;

/**
 * Writes an ordinary backup of the database in parts, and then its manifest. `base` is a file that was stored before the call. The changes
 * go on meanwhile.
 */
export async function writeFullBackup(parts: BackupParts, name: string, base: ChangeFileHeader): Promise<Manifest> {
  const { database, log, runtime, signal } = parts;
  const summary = new SnapshotSummary();
  const upload = new PartUpload(parts, name);
  let marking: Promise<StoredMark | undefined> | undefined;
  const takeCut = async (): Promise<BackupSnapshot> => {
    const snapshot = await database.records.takeCut({ signal, timeoutMs: snapshotTimeoutMs });
    marking = parts.rounds.complete('wanted');
    marking.then(parts.onBackupBegun, () => {});
    return summary.watch(snapshot);
  };
  await using operators = await database.connectOperators?.(signal);
  const source: BackupSource = { schedulerClient: database.schedulerClient, operators, runtime, takeCut };
  const { bytes } = await backUpCluster(source, { isStream: true, fill: (work) => work(upload.write) }, { signal });
  await upload.end();
  const from = await marking;
  assert(from !== undefined, 'a round that is wanted has a mark');
  // The deletion of such a key is archived only in a chain that is known to have raw keys, also by a later writer.
  if (summary.hasRawKeys && log.tip?.hasRawKeys !== true) {
    log.noteRawKeys();
    await parts.rounds.complete('wanted');
  }
  if (from.header.chain !== base.chain) throw new UnavailableError('a new chain has begun during the full backup');
  const manifest: Manifest = {
    name,
    archiveId: base.archiveId,
    chain: base.chain,
    base: { timestamp: base.mark.timestamp, changeFiles: base.changeFiles, changeBytes: base.changeBytes },
    from: from.mark,
    fromSequence: from.header.sequence,
    parts: upload.count,
    bytes,
    revision: summary.revision,
    accountsRevision: summary.accountsRevision,
    rawDigest: summary.hasRawKeys ? 'some' : '',
    steadyMs: from.header.steadyMs,
    keepMs: parts.log.keepMs,
  };
  // The next writer removes the parts of a backup that it finds unfinished.
  await log.confirm();
  await store(parts, manifestFileOf(name), encodeJson(manifest));
  return manifest;
}

async function store({ patientFiles, progress }: SessionParts, name: string, content: Uint8Array): Promise<void> {
  const isStored = await patientFiles.create(name, await patientFiles.seal(name, content));
  if (!isStored) throw new UnavailableError(`the archive has another file named ${name}`);
  progress.succeed('backup');
  progress.advance();
}

/** Cuts the bytes of a backup into parts. One part is uploaded while the next is read. */
class PartUpload {
  count = 0;
  readonly #parts: SessionParts;
  readonly #name: string;
  #chunks: Uint8Array[] = [];
  #bytes = 0;
  #uploading: Promise<void> | undefined;

  constructor(parts: SessionParts, name: string) {
    this.#parts = parts;
    this.#name = name;
  }

  readonly write = async (chunk: string | Uint8Array): Promise<void> => {
    assert(typeof chunk !== 'string', 'a backup is written as bytes');
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes >= this.#parts.limits.fileBytes) await this.#endPart();
  };

  async end(): Promise<void> {
    if (this.#bytes > 0) await this.#endPart();
    await this.#uploading;
  }

  async #endPart(): Promise<void> {
    await this.#uploading;
    this.#uploading = store(this.#parts, partFileOf(this.#name, this.count), Buffer.concat(this.#chunks));
    // The next part, or the end, hears of a failure.
    this.#uploading.catch(() => {});
    this.count += 1;
    this.#chunks = [];
    this.#bytes = 0;
  }
}

/** What a manifest tells of the records of its backup. */
class SnapshotSummary {
  hasRawKeys = false;
  revision = 0;
  accountsRevision = 0;

  /** The same snapshot, whose pages are looked at on their way. */
  watch(snapshot: BackupSnapshot): BackupSnapshot {
    return {
      approximateBytes: snapshot.approximateBytes,
      pages: () => this.#pages(snapshot),
      close: () => snapshot.close(),
    };
  }

  async *#pages(snapshot: BackupSnapshot): AsyncGenerator<BackupPage> {
    for await (const page of snapshot.pages()) {
      for (const { key, value } of page.pairs) {
        if (page.columnFamily === 'default' && isMachineRecord(key)) this.#seeMachine(key, value);
        else this.hasRawKeys ||= isRawKey(key);
      }
      yield page;
    }
  }

  #seeMachine(key: Uint8Array, value: Uint8Array): void {
    const parsed = parseRecordKey(key);
    if (parsed?.type === 'accounts') this.accountsRevision = coordinationpb.AccountsRecord.decode(value).revision;
    if (parsed?.type === 'revision') this.revision = Math.max(this.revision, parsed.revision);
    if (parsed?.type !== 'state') return;
    // The last changes may have been purged.
    this.revision = Math.max(this.revision, Number(coordinationpb.MachineRecord.decode(value).compactRevision));
  }
}
