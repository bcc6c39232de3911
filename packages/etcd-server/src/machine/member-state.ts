import { coordinationpb, etcdserverpb } from '@flotilla/protocol';
import type { MachineAccess } from './machine-access.ts';
import { decodeAnswer } from './machine-answer.ts';

/** What a member reports of the machine in its status and its probes. */
export interface MemberState {
  readonly revision: bigint;
  readonly alarms: readonly etcdserverpb.AlarmMember[];
}

const { Query } = coordinationpb;
const alarmQuery = Query.encode(Query.create({ alarm: etcdserverpb.AlarmRequest.create() }));

/** Reads the revision and the alarms. A serializable read needs no leader, where this store has a replica. @throws {EtcdError} */
export async function readMemberState(
  machine: MachineAccess,
  consistency: 'linearizable' | 'serializable',
  signal: AbortSignal,
): Promise<MemberState> {
  const local = consistency === 'serializable' ? await machine.readHere(alarmQuery) : undefined;
  const { alarm } = decodeAnswer(local ?? (await machine.read(alarmQuery, { signal })));
  return { revision: alarm?.header?.revision ?? 0n, alarms: alarm?.alarms ?? [] };
}

/** The name of an alarm in etcd's texts. */
export function alarmNameOf({ alarm }: etcdserverpb.AlarmMember): string {
  return Object.entries(etcdserverpb.AlarmType).find(([, value]) => value === alarm)?.[0] ?? 'UNKNOWN';
}
