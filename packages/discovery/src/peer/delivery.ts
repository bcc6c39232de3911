import { stringify } from 'node:querystring';
import { type Instance, type InstanceId, idOf } from '../instance.ts';
import type { SetRequest } from '../wire/discovery-request.ts';

/** The progress of a delivery. */
interface DeliveryState {
  /** Whether an answer is awaited. */
  isSent: boolean;
  /** The number of failed attempts. */
  tries?: number;
  /** When it is to be sent again, by the monotonic clock. */
  dueMs?: number;
}

/** A change to be replicated to a peer. */
export type Delivery = DeliveryState & { readonly id: InstanceId } & (
    | {
        /** The instance is read when the delivery is sent, so that a queued register is never outdated. */
        readonly type: 'register' | 'renew';
      }
    | { readonly type: 'cancel'; readonly region: string; readonly cancelledAt: bigint }
    /** One of the instances that a set has changed; all queued deliveries of one set are sent together. */
    | { readonly type: 'set'; readonly request: SetRequest }
  );

/** The replication flags of a delivery: a node of the own zone does not forward it, a node of another zone forwards it within that zone. */
export interface DeliveryMarks {
  readonly replication: boolean;
  readonly from_zone: true;
}

/**
 * Chooses the delivery to keep when an instance changes again before `waiting` was sent: the newest wins. The next renewal compares
 * versions, and so repairs anything that this drops.
 */
export function newestOf(waiting: Delivery | undefined, next: Delivery): Delivery {
  if (waiting === undefined || waiting.isSent || next.type === 'register' || next.type === 'cancel') return next;
  if (next.type === 'renew') return waiting.type === 'cancel' ? next : waiting;
  return waiting.type === 'renew' ? next : { type: 'register', id: next.id, isSent: false };
}

/** Parameters of a register request for a peer, as a form. */
export function registerForm(instance: Instance, idleMs: number, marks: DeliveryMarks): string {
  return stringify({
    ...idOf(instance),
    region: instance.region,
    addrs: instance.addrs,
    status: instance.status,
    version: instance.version,
    metadata: JSON.stringify(instance.metadata),
    dirty_timestamp: instance.dirtyTimestamp,
    latest_timestamp: instance.latestTimestamp,
    reg_timestamp: instance.regTimestamp,
    up_timestamp: instance.upTimestamp,
    ...overrideFields(instance),
    ...idleField(idleMs),
    ...marks,
  });
}

/** Peers that know no overrides go by the status alone, which is the operator's. */
function overrideFields({ override }: Instance) {
  if (override === undefined) return {};
  const { status, setAt, ownStatus } = override;
  return { override_status: status ?? '', override_timestamp: setAt, own_status: ownStatus };
}

/** Parameters of a renew request for a peer, as a form. */
export function renewForm(instance: Instance, idleMs: number, marks: DeliveryMarks): string {
  const { region, dirtyTimestamp } = instance;
  return stringify({ ...idOf(instance), region, dirty_timestamp: dirtyTimestamp, ...idleField(idleMs), ...marks });
}

/** Parameters of a cancel request for a peer, as a form. */
export function cancelForm(instance: InstanceId & Pick<Instance, 'region'>, cancelledAt: bigint, marks: DeliveryMarks) {
  return stringify({ ...idOf(instance), region: instance.region, latest_timestamp: cancelledAt, ...marks });
}

/** Parameters of a set request for a peer, as a form, limited to the given hostnames. */
export function setForm(request: SetRequest, hostnames: ReadonlySet<string>, marks: DeliveryMarks): string {
  const { region, env, appid, zone, setAt } = request;
  const changes = request.changes.filter(({ hostname }) => hostnames.has(hostname));
  return stringify({
    region,
    env,
    appid,
    zone,
    hostname: changes.map(({ hostname }) => hostname),
    status: changes.flatMap(({ status }) => status ?? []),
    metadata: changes.flatMap(({ metadata }) => (metadata === undefined ? [] : JSON.stringify(metadata))),
    set_timestamp: setAt,
    ...marks,
  });
}

/** The field for the time since the last renewal. Less than a second is only transit time, and is left out. */
function idleField(idleMs: number) {
  return idleMs < 1_000 ? {} : { idle_ms: Math.round(idleMs) };
}
