import { type coordinationpb, etcdserverpb } from '@flotilla/protocol';
import type { MachineBatch } from '@flotilla/raftstore';
import { MachineError } from './machine-error.ts';
import type { MvccStore } from './mvcc-store.ts';
import { mayPut } from './request-check.ts';

const { AlarmType, AlarmRequestAlarmAction: Action } = etcdserverpb;
type Alarms = readonly etcdserverpb.AlarmMember[];

/** @throws {MachineError} when an alarm stands against a command of a caller. Source: etcd. */
export function checkAlarms(alarms: Alarms, command: coordinationpb.Command): void {
  if (alarms.length === 0) return;
  const { put, deleteRange, txn, compact, leaseGrant, leaseRevoke } = command;
  const isRaised = (alarm: etcdserverpb.AlarmType): boolean => alarms.some((one) => one.alarm === alarm);
  const grows = put !== undefined || leaseGrant !== undefined || (txn !== undefined && mayPut(txn));
  if (grows && isRaised(AlarmType.NOSPACE)) throw new MachineError('NoSpace');
  const isCall = [put, deleteRange, txn, compact, leaseGrant, leaseRevoke].some((one) => one !== undefined);
  if (isCall && isRaised(AlarmType.CORRUPT)) throw new MachineError('Corrupt');
}

/** Raises or lowers alarms, and returns those that this concerned. */
export function changeAlarms(store: MvccStore, request: etcdserverpb.AlarmRequest, batch: MachineBatch): Alarms {
  const { action, memberID, alarm } = request;
  const { alarms } = store.server;
  const isMeant = (one: etcdserverpb.AlarmMember): boolean =>
    (memberID === 0n || one.memberID === memberID) && (alarm === AlarmType.NONE || one.alarm === alarm);
  const concerned = alarms.filter(isMeant);
  if (action === Action.DEACTIVATE) {
    if (concerned.length > 0) store.changeServer({ alarms: alarms.filter((one) => !isMeant(one)) }, batch);
    return concerned;
  }
  if (action !== Action.ACTIVATE || alarm === AlarmType.NONE) return [];
  if (concerned.length > 0) return concerned;
  const raised = { memberID, alarm };
  store.changeServer({ alarms: [...alarms, raised] }, batch);
  return [raised];
}
