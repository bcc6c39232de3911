import { InvalidArgumentError, type MachineClient, UnavailableError } from '@flotilla/client';
import { type MachineRecordPair, recordsOfDump } from '@flotilla/coordination/machine';
import { coordinationpb } from '@flotilla/protocol';
import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import type { Block, Mark } from '../format/file-content.ts';
import { machineRecordKind } from '../machine-records.ts';

/** How far coordination has come. */
export type Revisions = Pick<Mark, 'revision' | 'accountsRevision'>;

type Take = (block: Block) => Promise<void>;

interface Dumped extends Revisions {
  readonly compactRevision: number;
}

const { Answer, DumpPiece, Query, Subscription } = coordinationpb;
const pieceTimeoutMs = 30_000;
const noCoordination: Revisions = { revision: 0, accountsRevision: 0 };

/** Reads what has changed in the coordination machine: configuration, locks, services, etcd's keys and accounts. */
export class MachineReader {
  readonly #client: MachineClient;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;

  constructor(client: MachineClient, runtime: Runtime, signal: AbortSignal) {
    this.#client = client;
    this.#runtime = runtime;
    this.#signal = signal;
  }

  /** At least as far as every write that was acknowledged before the call. */
  async revisions(): Promise<Revisions> {
    try {
      const status = coordinationpb.AccountQuery.create({ status: {} });
      const payload = Query.encode(Query.create({ account: status }));
      const { account, error } = Answer.decode(
        await this.#client.call(payload, { isRead: true, signal: this.#signal }),
      );
      if (account === undefined) throw new UnavailableError(`coordination does not answer: ${error?.message}`);
      return { revision: Number(account.header?.revision), accountsRevision: account.revision };
    } catch (error) {
      if (error instanceof InvalidArgumentError) return noCoordination;
      throw error;
    }
  }

  /** Gives `take` all changes since `known`, up to the call at least. Resolves with how far they reach. */
  async read(known: Revisions, take: Take): Promise<Revisions> {
    const now = await this.revisions();
    if (now.revision === known.revision && now.accountsRevision === known.accountsRevision) return now;
    let dumped = await this.#dump(known, known.revision, take);
    // The changes are not complete, since a compaction removes deletions too. Only all that is left tells what is gone.
    if (dumped.compactRevision > known.revision) {
      await take({ type: 'dumpStart' });
      dumped = await this.#dump(dumped, undefined, take);
      await take({ type: 'dumpEnd', revision: dumped.revision });
    }
    const { accountsRevision, revision } = dumped;
    if (revision >= now.revision && accountsRevision >= now.accountsRevision) return { revision, accountsRevision };
    throw new UnavailableError('a replica of coordination that is behind has answered');
  }

  async #dump(known: Revisions, afterRevision: number | undefined, take: Take): Promise<Dumped> {
    let revision = afterRevision ?? 1;
    let accountsRevision = 0;
    let compactRevision = 0;
    const accounts: MachineRecordPair[] = [];
    const see = (piece: coordinationpb.DumpPiece): void => {
      compactRevision = Number(piece.compactRevision);
      revision = Math.max(revision, compactRevision, Number(piece.changes.at(-1)?.revision ?? 0));
      accountsRevision = piece.accounts?.revision ?? accountsRevision;
    };
    for await (const all of recordsOfDump(this.#pieces(afterRevision, see))) {
      for (const record of all) if (machineRecordKind(record.key) === 'account') accounts.push(record);
      const records = all.filter(({ key }) => ['change', 'lease'].includes(machineRecordKind(key)));
      if (records.length > 0) await take({ type: 'records', records });
    }
    if (accountsRevision > known.accountsRevision) {
      await take({ type: 'accounts', revision: accountsRevision, records: accounts });
    }
    // Accounts that nobody has changed have no record.
    return { revision, compactRevision, accountsRevision: Math.max(accountsRevision, known.accountsRevision) };
  }

  async *#pieces(
    afterRevision: number | undefined,
    see: (piece: coordinationpb.DumpPiece) => void,
  ): AsyncGenerator<coordinationpb.DumpPiece> {
    const signal = this.#signal;
    const stream = this.#client.subscribe(Subscription.encode(Subscription.create({ dump: { afterRevision } })), {
      signal,
    });
    try {
      for (let isLast = false; !isLast;) {
        const bytes = await this.#inTime(stream.next());
        if (bytes === undefined) throw new UnavailableError('coordination has ended its answer early');
        const piece = DumpPiece.decode(bytes);
        isLast = piece.isLast;
        see(piece);
        yield piece;
      }
    } finally {
      stream.close();
    }
  }

  async #inTime<Result>(work: Promise<Result>): Promise<Result> {
    using deadline = new Deadline(this.#runtime, { timeoutMs: pieceTimeoutMs });
    return await untilAborted(work, deadline.signal);
  }
}
