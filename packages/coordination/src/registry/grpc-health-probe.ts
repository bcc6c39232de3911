import { healthpb, WireError } from '@flotilla/protocol';
import { type CallOutcome, formatListenAddress, openGrpc } from '@flotilla/rpc';
import { createSystemTimers, systemClock } from '@flotilla/runtime';
import type { HostPort } from './service-address.ts';

const { HealthCheckRequest, HealthCheckResponse, HealthCheckResponseServingStatus } = healthpb;
const check = {
  path: '/grpc.health.v1.Health/Check',
  requestSerialize: (request: healthpb.HealthCheckRequest) => Buffer.from(HealthCheckRequest.encode(request)),
  responseDeserialize: HealthCheckResponse.decode,
};
const maxMessageBytes = 64 * 1024;
/** The caller's signal ends a check long before this. */
const connectTimeoutMs = 3_600_000;

/**
 * Asks a server by the gRPC health checking protocol for the health of one of its services; the empty name asks for the whole server. Each
 * check has a connection of its own.
 */
export async function probeGrpcHealth(
  target: HostPort,
  service: string,
  isTls: boolean,
  signal: AbortSignal,
): Promise<void> {
  const runtime = { clock: systemClock, timers: createSystemTimers() };
  const place = { address: formatListenAddress(target), tls: isTls ? {} : undefined };
  try {
    const client = await openGrpc({ ...place, connectTimeoutMs, maxMessageBytes, runtime, signal });
    const outcome = await client.call(check, { service }, { signal });
    client.close();
    refuseUnhealthy(outcome);
  } catch (error) {
    throw signal.aborted ? new Error('the check was given up', { cause: signal.reason }) : error;
  }
}

function refuseUnhealthy(outcome: CallOutcome<healthpb.HealthCheckResponse>): void {
  if (outcome.type === 'refused') throw new Error(`the instance answered with gRPC status ${outcome.cause.code}`);
  if (outcome.type !== 'answered') {
    const { cause } = outcome;
    if (!(cause instanceof WireError)) throw cause;
    throw new Error('the answer of the instance is not a message of the health protocol', { cause });
  }
  const { status } = outcome.response;
  if (status !== HealthCheckResponseServingStatus.SERVING)
    throw new Error(`the instance answered with serving status ${status}`);
}
