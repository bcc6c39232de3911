import { healthpb } from '@flotilla/protocol';
import { type ServedMethod, unary } from '@flotilla/rpc/server';
import { healthCheckPath } from '../front/method-access.ts';
import type { LocalReplica } from '../machine/local-replica.ts';
import type { MemberStateReader } from './member-state.ts';

const { HealthCheckResponseServingStatus: Status } = healthpb;

/** gRPC's service for health checks, which some clients and proxies ask before anything else on a connection. */
export function createHealthService(replica: LocalReplica, memberState: MemberStateReader): ServedMethod[] {
  const check = { ...healthpb.Health.check, path: healthCheckPath };
  return [
    unary(check, async () => {
      const isServing = !replica.isLeaderless && (await memberState.read()) !== 'joining';
      return { status: isServing ? Status.SERVING : Status.NOT_SERVING };
    }),
  ];
}
