/** The states of an instance: only ready ones are listed for callers. The numbers are bits of a filter as well. */
export const instanceStatus = Object.freeze({ ready: 1, waiting: 2 } as const);

/** One of `instanceStatus`. */
export type InstanceStatus = (typeof instanceStatus)[keyof typeof instanceStatus];

/** The identity of an instance. Two processes of an app on one machine need two hostnames. */
export interface InstanceId {
  /** The namespace, such as `prod`. */
  readonly env: string;
  readonly appid: string;
  readonly zone: string;
  readonly hostname: string;
}

/** An operator's override of an instance's status. The override outlasts renewals, registrations and restarts of the instance. */
export interface StatusOverride {
  /** The enforced status; undefined once the operator has removed the override. */
  readonly status: InstanceStatus | undefined;
  /** When the override was set: the newest one wins. */
  readonly setAt: bigint;
  /** The status that the process itself reports. */
  readonly ownStatus: InstanceStatus;
}

/** An override apart from its instance, which it outlives. */
export type KeptOverride = InstanceId & Pick<StatusOverride, 'status' | 'setAt'>;

/** One process of an app, as nodes tell each other and their clients. Timestamps are nanoseconds since 1970. */
export interface Instance extends InstanceId {
  readonly region: string;
  /** `scheme://host:port`, one for each protocol that the instance speaks. */
  readonly addrs: readonly string[];
  readonly version: string;
  readonly metadata: Readonly<Record<string, string>>;
  /** The effective status: an operator's override wins over the process's own status. */
  readonly status: InstanceStatus;
  readonly override?: StatusOverride | undefined;
  /** When it was registered last. */
  readonly regTimestamp: bigint;
  /** When it last became ready. */
  readonly upTimestamp: bigint;
  /** When it was last renewed. */
  readonly renewTimestamp: bigint;
  /** The version of its content: of two contents of one instance, nodes keep the one where this is greater. */
  readonly dirtyTimestamp: bigint;
  /** When it last changed at this node. */
  readonly latestTimestamp: bigint;
}

/** The appid under which the nodes of the registry list themselves. */
export const discoveryAppid = 'infra.discovery';

/** The identity alone, without the other fields of an instance or a request. */
export function idOf({ env, appid, zone, hostname }: InstanceId): InstanceId {
  return { env, appid, zone, hostname };
}

/** A key for maps. Lengths stand before the parts, so that no text in one part can look like the border to the next. */
export function appKey(env: string, appid: string): string {
  return `${env.length}:${env}${appid}`;
}

/** The map key of an instance, built like {@link appKey}. */
export function instanceKey({ env, appid, zone, hostname }: InstanceId): string {
  return `${env.length}:${env}${appid.length}:${appid}${zone.length}:${zone}${hostname}`;
}
