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
