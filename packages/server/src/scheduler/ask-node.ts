import { flotillapb } from '@flotilla/protocol';
import { grpcStatus } from '@flotilla/rpc';
import { Connection } from '@flotilla/rpc/client';
import type { Runtime } from '@flotilla/runtime';
import type { SurveyAnswer } from '@flotilla/scheduler';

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
  const timeoutMs = isPatient ? patientMs : briefMs;
  const patience = { isPatient, connectTimeoutMs: briefMs, keepaliveTimeMs: timeoutMs, keepaliveTimeoutMs: timeoutMs };
  const connection = new Connection(
    { address, clusterId: undefined, ...patience, channelOptions: {}, runtime },
    { prefersFrames: true },
  );
  const outcome = await connection.call(flotillapb.Members.introduce, own, { signal, timeoutMs });
  connection.close();
  if (outcome.type === 'answered') return { type: 'card', card: outcome.response };
  if (outcome.type === 'refused' && outcome.cause.code === grpcStatus.UNIMPLEMENTED) return { type: 'refused' };
  const { details, message } = outcome.cause as { readonly details?: string; readonly message?: string };
  return {
    type: 'silent',
    reason: (details ?? message ?? 'no reason is known').replace(
      /^No connection established\. Last error: (Error: )?|\. Resolution note.*| \(\d{4}-.*\)/g,
      '',
    ),
  };
}
