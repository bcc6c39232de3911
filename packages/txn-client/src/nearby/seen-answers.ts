// What each answer of a store shows to its client. A call that is not listed here is taken to show the present state, which is safe, and
// makes the client's next nearby read wait for a new watermark.
import { flotillapb, kvrpcpb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import { laterOf, leaderTimestamp } from '@flotilla/txn-format';
import type { ReadFloor } from './read-floor.ts';

type Note<Request, Response> = (floor: ReadFloor, request: Request, response: Response) => void;

const { EntryOp } = kvrpcpb;
const { TinyKv } = tinykvpb;
const { Transactions } = flotillapb;

/** These show no data. A transaction notes its own commit and its preconditions, and a watch each change that it hands on. */
const silent = [
  ...[TinyKv.kvCommit, TinyKv.kvBatchRollback, TinyKv.kvCheckTxnStatus, TinyKv.kvResolveLock],
  ...[TinyKv.rawGet, TinyKv.rawPut, TinyKv.rawScan, TinyKv.rawDelete],
  ...[Transactions.kvTxnHeartBeat, Transactions.kvPessimisticRollback, Transactions.kvCheckSecondaryLocks],
  ...[Transactions.kvAwaitUnlock, Transactions.kvClaimKeys, Transactions.kvTxnWait],
  ...[Transactions.kvGc, Transactions.kvScanLocks, Transactions.kvFenceEntries, Transactions.kvReadClock],
  ...[Transactions.kvReadChanges, Transactions.kvAwaitChange, Transactions.kvFillRows, Transactions.kvRemoveRows],
  Transactions.kvEstimateSizes,
];

const notes = new Map<string, Note<never, never>>([
  ...silent.map(({ path }) => [path, () => {}] as const),
  noteOf(TinyKv.kvPrewrite, (floor, _request, { errors }) => noteConflicts(floor, errors)),
  noteOf(Transactions.kvValidateReads, (floor, _request, { error }) => noteConflicts(floor, error ? [error] : [])),
  noteOf(TinyKv.kvGet, noteGet),
  noteOf(TinyKv.kvScan, (floor, { limit, version }, response) => {
    if (limit > 0) noteSnapshot(floor, response.version ?? version);
  }),
  noteOf(Transactions.kvPass, (floor, { version }) => noteSnapshot(floor, version)),
  noteOf(Transactions.kvBatchRead, (floor, request, { regions }) => {
    for (const [at, reads] of [request, ...request.further].entries()) {
      const { gets = [], scans = [] } = regions[at] ?? {};
      for (let place = 0; place < gets.length; place += 1)
        noteAnswer(floor, TinyKv.kvGet, reads.gets[place] as never, gets[place] as never);
      for (let place = 0; place < scans.length; place += 1)
        noteAnswer(floor, TinyKv.kvScan, reads.scans[place] as never, scans[place] as never);
    }
  }),
  noteOf(Transactions.kvPessimisticLock, (floor, { forUpdateTs }, { errors, newestCommitTs = 0n }) => {
    floor.noteRead(laterOf(forUpdateTs, newestCommitTs));
    noteConflicts(floor, errors);
  }),
  noteOf(Transactions.kvVisitEntries, (floor, { deletes, version }) =>
    deletes ? floor.noteDoubt() : noteSnapshot(floor, version),
  ),
  noteOf(Transactions.kvWriteEntry, (floor, request, { commitTs, error, present }) => {
    if (error !== undefined && error.abort === '') return;
    if (present?.commitTs) floor.noteEntry(request.key, present.commitTs);
    else if (commitTs === 0n) floor.noteDoubt();
    else {
      noteBasisOfWrite(floor, request, commitTs);
      floor.noteWrite([request], commitTs);
    }
  }),
]);

/** Raises a client's floor by a region's answer. */
export function noteAnswer<Request, Response>(
  floor: ReadFloor,
  method: MethodDefinition<Request, Response>,
  request: Request,
  response: Response,
): void {
  const note = notes.get(method.path) as Note<Request, Response> | undefined;
  if (note === undefined) floor.noteDoubt();
  else note(floor, request, response);
}

/** As `noteAnswer`, for a get. */
export function noteGet(
  floor: ReadFloor,
  { key, version }: Pick<kvrpcpb.GetRequest, 'key' | 'version'>,
  { commitTs = 0n, error, followed }: kvrpcpb.GetResponse,
): void {
  if (followed !== undefined) for (const pair of followed.pairs) floor.noteEntry(pair.key, pair.commitTs ?? 0n);
  if (commitTs > 0n) floor.noteEntry(key, commitTs);
  else if (error === undefined) noteSnapshot(floor, version);
}

/**
 * Notes what a committed single write has shown of the entry that it replaced. Only a put or a deletion without a condition shows nothing.
 * A condition on a version has read that version. In the other cases no answer tells how old the state was, so the write's own commit counts.
 */
export function noteBasisOfWrite(floor: ReadFloor, write: kvrpcpb.WriteEntryRequest, commit: bigint): void {
  const { hasCondition, ifCommitTs, key, op } = write;
  if (hasCondition && ifCommitTs > 0n) floor.noteEntry(key, ifCommitTs);
  else if (hasCondition || (op !== EntryOp.PutEntry && op !== EntryOp.DeleteEntry)) floor.noteRead(commit);
}

/** A conflict shows the commit that was first. A refused precondition is followed by a read, and a rollback is no commit. */
function noteConflicts(floor: ReadFloor, errors: readonly kvrpcpb.KeyError[]): void {
  for (const { conflict, isNotAsPresumed, refusedPatch } of errors) {
    if (refusedPatch !== undefined) floor.noteDoubt();
    if (conflict !== undefined && isNotAsPresumed !== true && conflict.conflictTs !== conflict.startTs)
      floor.noteEntry(conflict.key, conflict.conflictTs);
  }
}

function noteSnapshot(floor: ReadFloor, version: bigint): void {
  if (version === 0n || version >= leaderTimestamp) floor.noteDoubt();
  else floor.noteRead(version);
}

function noteOf<Request, Response>(
  { path }: MethodDefinition<Request, Response>,
  note: Note<Request, Response>,
): readonly [string, Note<never, never>] {
  return [path, note];
}
