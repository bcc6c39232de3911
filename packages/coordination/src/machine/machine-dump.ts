import { authpb, coordinationpb, mvccpb } from '@flotilla/protocol';
import type { MachineReader, MachineSubscription } from '@flotilla/raftstore';
import type { MachineRecordPair } from './machine-restore.ts';
import { accountsRange, leaseKey, machineRange, parseRecordKey, revisionKey, stateKey } from './record-key.ts';

/** Bytes of a piece, about. */
const pieceBytes = 512 * 1024;

/** Everything that the machine keeps, or what has changed after a revision, as it is in the database when the first piece is asked for. */
export class MachineDump implements MachineSubscription {
  readonly needsNoLeader = true;
  readonly #pieces: AsyncGenerator<Uint8Array>;
  readonly #written: Promise<void> | undefined;

  /** `written` is given while readers see revisions that the database lacks, and resolves when it has them. */
  constructor(reader: MachineReader, compactRevision: number, written?: Promise<void>, afterRevision?: number) {
    this.#written = written;
    this.#pieces = piecesOf(reader, BigInt(compactRevision), afterRevision);
  }

  async next(): Promise<Uint8Array | undefined> {
    if (this.#written !== undefined) await this.#written;
    const { done, value } = await this.#pieces.next();
    return done === true ? undefined : value;
  }

  close(): void {
    void this.#pieces.return(undefined);
  }
}

/** The records of a piece that is being filled. */
class PieceDraft {
  readonly changes: coordinationpb.DumpedChange[] = [];
  readonly leases: coordinationpb.LeaseRecord[] = [];
  readonly users: coordinationpb.UserRecord[] = [];
  readonly roles: authpb.Role[] = [];
  accounts: coordinationpb.AccountsRecord | undefined;
  bytes = 0;

  add(key: Uint8Array, value: Uint8Array): void {
    const parsed = parseRecordKey(key);
    this.bytes += key.length + value.length;
    if (parsed?.type === 'revision') {
      this.changes.push({ revision: BigInt(parsed.revision), sub: parsed.sub, record: value });
    } else if (parsed?.type === 'lease') this.leases.push(coordinationpb.LeaseRecord.decode(value));
    else if (parsed?.type === 'user') this.users.push(coordinationpb.UserRecord.decode(value));
    else if (parsed?.type === 'role') this.roles.push(authpb.Role.decode(value));
    else if (parsed?.type === 'accounts') this.accounts = coordinationpb.AccountsRecord.decode(value);
  }

  encode(compactRevision: bigint, isLast: boolean): Uint8Array {
    const { changes, leases, users, roles, accounts } = this;
    return coordinationpb.DumpPiece.encode({ changes, leases, users, roles, accounts, compactRevision, isLast });
  }
}

async function* piecesOf(
  reader: MachineReader,
  knownCompactRevision: bigint,
  afterRevision: number | undefined,
): AsyncGenerator<Uint8Array> {
  let compactRevision = knownCompactRevision;
  let draft = new PieceDraft();
  for await (const pairs of afterRevision === undefined ? reader.iterate(machineRange) : since(reader, afterRevision)) {
    for (const { key, value } of pairs) {
      // A compaction may have come before the records were read.
      if (Buffer.compare(key, stateKey) === 0)
        compactRevision = coordinationpb.MachineRecord.decode(value).compactRevision;
      draft.add(key, value);
      if (draft.bytes < pieceBytes) continue;
      yield draft.encode(compactRevision, false);
      draft = new PieceDraft();
    }
  }
  yield draft.encode(compactRevision, true);
}

/** The records of the accounts, of the changes after a revision, and of the leases that those name. */
async function* since(reader: MachineReader, revision: number): AsyncGenerator<readonly MachineRecordPair[]> {
  yield* reader.iterate(accountsRange);
  const named = new Set([0n]);
  const later = { start: revisionKey({ revision: revision + 1, sub: 0 }), end: machineRange.end };
  for await (const pairs of reader.iterate(later)) {
    const leases: MachineRecordPair[] = [];
    for (const { key, value } of pairs) {
      const id = parseRecordKey(key)?.type === 'revision' ? mvccpb.KeyValue.decode(value).lease : 0n;
      if (named.has(id)) continue;
      named.add(id);
      // The lease may have ended after these changes were read. Without a lease, its keys would never expire after a restore.
      const record = reader.getSync(leaseKey(id)) ?? coordinationpb.LeaseRecord.encode({ id, ttl: 1n, grantIndex: 0 });
      leases.push({ key: leaseKey(id), value: record });
    }
    yield [...leases, ...pairs];
  }
}
