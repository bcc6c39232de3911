import { ClientError } from '@flotilla/client';
import { coordinationpb } from '@flotilla/protocol';
import type { Call } from '@flotilla/rpc/server';
import type { MachineAccess } from './machine-access.ts';
import { answerBody, MachineRefusal, refusalIn } from './machine-answer.ts';
import { revisionOf } from './response-header.ts';

const { Answer, ErrorCode, LargeAnswer, Query, Subscription } = coordinationpb;

/** Fields that are appended to an encoded query. */
const refusedIfLarge = Query.encode(Query.create({ largeAnswer: LargeAnswer.Refused }));
const inPieces = Query.encode(Query.create({ largeAnswer: LargeAnswer.InPieces }));
/** Reads in pieces that may be lost to a compaction or to a change of replicas. After them the answer is read at once, which neither can disturb. */
const mostAttempts = 3;

/**
 * The encoded response to a range or a read-only transaction, in pieces of which the first begins with the header. `ask` decides how fresh
 * the answer is, and gives a small one itself. A large one comes from a replica that has reached the revision which `ask` saw.
 *
 * @throws {EtcdError}
 */
export async function readInPieces(
  machine: MachineAccess,
  query: Uint8Array,
  ask: (query: Uint8Array, call: Call) => Promise<Uint8Array>,
  call: Call,
): Promise<Uint8Array[]> {
  for (let attempt = 0; attempt < mostAttempts; attempt += 1) {
    const answer = await ask(Buffer.concat([query, refusedIfLarge]), call);
    const refusal = refusalIn(answer);
    if (refusal?.code !== ErrorCode.AnswerIsLarge) return [answerBody(answer)];
    const pieces = await collect(machine, query, call.signal);
    call.signal.throwIfAborted();
    if (pieces?.[0] !== undefined && revisionOf(pieces[0]) >= refusal.revision) return pieces;
  }
  return [answerBody(await ask(query, call))];
}

/** `undefined` when the replica did not give all pieces, and another attempt may do better. */
async function collect(
  machine: MachineAccess,
  query: Uint8Array,
  signal: AbortSignal,
): Promise<Uint8Array[] | undefined> {
  signal.throwIfAborted();
  const subscription = Subscription.create({ query: Buffer.concat([query, inPieces]) });
  const stream = machine.follow(Subscription.encode(subscription), 'leader');
  const end = (): void => stream.close();
  signal.addEventListener('abort', end, { once: true });
  try {
    const first = await stream.next();
    const answer = first && Answer.decode(first);
    if (answer?.error?.code === ErrorCode.InvalidArgument) throw new MachineRefusal(answer.error);
    const count = answer?.pieces?.count;
    if (count === undefined) return undefined;
    const pieces: Uint8Array[] = [];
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
    signal.removeEventListener('abort', end);
    stream.close();
  }
}
