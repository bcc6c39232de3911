import { flotillapb } from '@flotilla/protocol';
import { Connection, grpcStatus } from '@flotilla/rpc';
import type { Runtime } from '@flotilla/runtime';
import type { SurveyAnswer } from '@flotilla/scheduler';
import { handshakeMs } from '@flotilla/security';

const briefMs = 1_000;
const patientMs = 3_000;

/** Exchanges cards with the process at an address, over a connection of its own. A patient question waits for a busy process. Never rejects. */
export async function askNode(
  address: string,
  own: flotillapb.NodeCard,
  runtime: Runtime,
  signal: AbortSignal,
  isPatient = false,
): Promise<SurveyAnswer> {
  const waitMs = isPatient ? patientMs : briefMs;
  const patience = { isPatient, connectTimeoutMs: waitMs, keepaliveTimeMs: waitMs, keepaliveTimeoutMs: waitMs };
  const timeoutMs = isPatient ? handshakeMs + waitMs : waitMs;
  const connection = new Connection({ address, clusterId: undefined, ...patience, runtime });
  const outcome = await connection.call(flotillapb.Members.introduce, own, { signal, timeoutMs });
  connection.close();
  if (outcome.type === 'answered') return { type: 'card', card: outcome.response };
  if (outcome.type === 'refused' && outcome.cause.code === grpcStatus.UNIMPLEMENTED) return { type: 'refused' };
  const { message = 'no reason is known' } = outcome.cause as { readonly message?: string };
  return { type: 'silent', reason: message };
}

/** The card of the process at an address; `undefined` if none answers with one. The question tells that process nothing. Never rejects. */
export async function cardAt(
  address: string,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<flotillapb.NodeCard | undefined> {
  const answer = await askNode(address, flotillapb.NodeCard.create(), runtime, signal);
  return answer.type === 'card' ? answer.card : undefined;
}

/** Names the process that answers at an address and advertises it. For a process that has not begun its survey, and so cannot answer itself. */
export async function describeHolderOf(
  address: string,
  runtime: Runtime,
  signal: AbortSignal,
): Promise<string | undefined> {
  const card = await cardAt(address, runtime, signal);
  // A name may still lead to a machine that has another name by now.
  if (card?.address !== address) return undefined;
  if (card.storeId) return `store ${card.storeId}`;
  return card.memberId === 0 ? 'another node' : `member ${card.memberId} of the scheduler`;
}
