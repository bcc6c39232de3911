// What each answer of a store shows to its client. A call that is not listed here is taken to show the present state, which is safe, and
// makes the client's next nearby read wait for a new watermark.
import { flotillapb, kvrpcpb, type MethodDefinition, tinykvpb } from '@flotilla/protocol';
import { leaderTimestamp } from '@flotilla/txn-format';
import type { ReadFloor } from './read-floor.ts';

type Note<Request, Response> = (floor: ReadFloor, request: Request, response: Response) => void;

const { TinyKv } = tinykvpb;
const { Transactions } = flotillapb;

/** These show no data. A transaction notes its own commit, and a watch each change that it hands on. */
const silent = [
  ...[TinyKv.kvCommit, TinyKv.kvBatchRollback, TinyKv.kvCheckTxnStatus, TinyKv.kvResolveLock],
  ...[TinyKv.rawGet, TinyKv.rawPut, TinyKv.rawScan, TinyKv.rawDelete],
  ...[Transactions.kvTxnHeartBeat, Transactions.kvPessimisticRollback, Transactions.kvCheckSecondaryLocks],
  ...[Transactions.kvValidateReads, Transactions.kvAwaitUnlock, Transactions.kvReserveKeys, Transactions.kvTxnWait],
  ...[Transactions.kvGc, Transactions.kvScanLocks, Transactions.kvFenceEntries, Transactions.kvReadClock],
  ...[Transactions.kvReadChanges, Transactions.kvAwaitChange],
];

const notes = new Map<string, Note<never, never>>([
  ...silent.map(({ path }) => [path, () => {}] as const),
  noteOf(TinyKv.kvPrewrite, () => {}),
  noteOf(TinyKv.kvGet, (floor, { key, version }, { commitTs = 0n, error, followed }) => {
    for (const pair of followed?.pairs ?? []) floor.noteEntry(pair.key, pair.commitTs ?? 0n);
    if (commitTs > 0n) floor.noteEntry(key, commitTs);
    else if (error === undefined) noteSnapshot(floor, version);
  }),
  noteOf(TinyKv.kvScan, (floor, { limit, version }, response) => {
    if (limit > 0) noteSnapshot(floor, response.version ?? version);
  }),
  noteOf(Transactions.kvPessimisticLock, (floor, { forUpdateTs }) => floor.noteRead(forUpdateTs)),
  noteOf(Transactions.kvVisitEntries, (floor, { deletes, version }) =>
    deletes ? floor.noteDoubt() : noteSnapshot(floor, version),
  ),
  noteOf(Transactions.kvWriteEntry, (floor, request, { commitTs, error, present }) => {
    if (error !== undefined && error.abort === '') return;
    if (present?.commitTs) floor.noteEntry(request.key, present.commitTs);
    else if (commitTs === 0n) floor.noteDoubt();
    else if (request.op === kvrpcpb.EntryOp.IncrementEntry) floor.noteRead(commitTs);
    else floor.noteWrite([request], commitTs);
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
