import { ClientError } from '@flotilla/client';
import { coordinationpb } from '@flotilla/protocol';
import type { Call, PulledResponse } from '@flotilla/rpc/server';
import { answerBody, MachineRefusal, refusalIn } from './machine-answer.ts';
import type { ServiceContext } from './machine-calls.ts';
import { revisionOf } from './response-header.ts';

const { Answer, ErrorCode, LargeAnswer, Query, Subscription } = coordinationpb;

/** Fields that are appended to an encoded query. */
const refusedIfLarge = Query.encode(Query.create({ largeAnswer: LargeAnswer.Refused }));
const inPieces = Query.encode(Query.create({ largeAnswer: LargeAnswer.InPieces }));
/** Reads in pieces that may be lost to a compaction or to a change of replicas. After them the answer is read at once, which neither can disturb. */
const mostAttempts = 3;

/**
 * The encoded response to a query whose answer may be large, with its header completed. `ask` decides how fresh
 * the answer is, and gives a small one itself. A large one comes from a replica that has reached the revision which `ask` saw.
 * `fieldsBeside` gives the encoded fields that the pieces of a large answer lack.
 *
 * @throws {EtcdError}
 */
export async function readInPieces(
  context: ServiceContext,
  query: Uint8Array,
  ask: (query: Uint8Array, call: Call) => Promise<Uint8Array>,
  call: Call,
  fieldsBeside?: () => Promise<Uint8Array>,
): Promise<Uint8Array[] | PulledResponse> {
  const { headers } = context;
  for (let attempt = 0; attempt < mostAttempts; attempt += 1) {
    const answer = await ask(Buffer.concat([query, refusedIfLarge]), call);
    const refusal = refusalIn(answer);
    if (refusal?.code !== ErrorCode.AnswerIsLarge) return [headers.complete(answerBody(answer))];
    const response = await readLarge(context, query, refusal.revision, call.signal, await fieldsBeside?.());
    if (response !== undefined) return response;
    call.signal.throwIfAborted();
  }
  return [headers.complete(answerBody(await ask(query, call)))];
}

/**
 * Pieces of this store's replica are pulled as the caller takes them. Those of another store, or of a replica without a leader, may well
 * break off, and are collected first. Resolves with `undefined` when another attempt may do better.
 */
async function readLarge(
  { headers, machine }: ServiceContext,
  query: Uint8Array,
  leastRevision: bigint,
  signal: AbortSignal,
  fields: Uint8Array | undefined,
): Promise<Uint8Array[] | PulledResponse | undefined> {
  signal.throwIfAborted();
  const subscription = Subscription.create({ query: Buffer.concat([query, inPieces]) });
  const stream = machine.follow(Subscription.encode(subscription), 'leader');
  const close = (): void => {
    signal.removeEventListener('abort', close);
    stream.close();
  };
  signal.addEventListener('abort', close);
  let isPulled = false;
  try {
    const first = await stream.next();
    const answer = first && Answer.decode(first);
    if (answer?.error?.code === ErrorCode.InvalidArgument) throw new MachineRefusal(answer.error);
    const { count = 0, bytes = 0 } = answer?.pieces ?? {};
    const firstPiece = count === 0 ? undefined : await stream.next();
    if (firstPiece === undefined || revisionOf(firstPiece) < leastRevision) return undefined;
    const completed = headers.complete(firstPiece, fields);
    const pieces = [completed];
    isPulled = stream.isLocal && !machine.replica.isLeaderless;
    if (isPulled)
      return {
        length: bytes - firstPiece.length + completed.length,
        next: async () => pieces.pop() ?? stream.next(),
        close,
      };
    while (pieces.length < count) {
      const piece = await stream.next();
      if (piece === undefined) return undefined;
      pieces.push(piece);
    }
    return pieces;
  } catch (error) {
    if (error instanceof ClientError) return undefined;
    throw error;
  } finally {
    if (!isPulled) close();
  }
}
