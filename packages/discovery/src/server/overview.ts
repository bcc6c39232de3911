import type { App } from '../app.ts';
import { type Instance, instanceStatus } from '../instance.ts';
import type { DiscoveryNode, DiscoveryNodeStatus } from '../node/discovery-node.ts';

/** An app as the page lists it. */
export interface AppSummary {
  readonly env: string;
  readonly appid: string;
  readonly ready: number;
  readonly instances: number;
  readonly zones: readonly string[];
}

/** An instance as the page lists it. */
export interface InstanceView
  extends Pick<Instance, 'zone' | 'hostname' | 'status' | 'addrs' | 'version' | 'metadata'> {
  readonly renewedSecondsAgo: number;
  readonly isOverridden: boolean;
}

/** The data of the page. */
export interface Overview {
  readonly status: DiscoveryNodeStatus;
  /** The first matching apps, by name. */
  readonly apps: readonly AppSummary[];
  readonly found: number;
  /** The instances of the app that is open, if there is one. */
  readonly open: readonly InstanceView[] | null;
}

/** The viewer's search text and opened app. */
export interface OverviewQuery {
  readonly search: string;
  readonly env: string;
  readonly appid: string;
}

/** The most apps that the page lists. */
const mostApps = 100;
const mostInstances = 500;

/** The registry of a node as its page shows it. */
export function overviewOf(node: DiscoveryNode, nowMs: number, { search, env, appid }: OverviewQuery): Overview {
  const wanted = search.toLowerCase();
  const found = [...node.apps()].filter((app) => `${app.env} ${app.appid}`.toLowerCase().includes(wanted));
  found.sort((left, right) =>
    left.appid === right.appid ? compare(left.env, right.env) : compare(left.appid, right.appid),
  );
  const open = found.find((app) => app.env === env && app.appid === appid);
  return {
    status: node.status(),
    apps: found.slice(0, mostApps).map(summaryOf),
    found: found.length,
    open: open === undefined ? null : instancesOf(open, nowMs),
  };
}

function summaryOf(app: App): AppSummary {
  const ready = [...app.instances()].filter(({ status }) => status === instanceStatus.ready).length;
  return { env: app.env, appid: app.appid, ready, instances: app.size, zones: [...app.zones.keys()].sort() };
}

function instancesOf(app: App, nowMs: number): InstanceView[] {
  const all = [...app.instances()];
  all.sort((left, right) => compare(left.zone, right.zone) || compare(left.hostname, right.hostname));
  return all.slice(0, mostInstances).map((instance) => ({
    zone: instance.zone,
    hostname: instance.hostname,
    status: instance.status,
    addrs: instance.addrs,
    version: instance.version,
    metadata: instance.metadata,
    renewedSecondsAgo: Math.max(0, Math.round((nowMs - instance.renewedAtMs) / 1_000)),
    isOverridden: instance.override?.status !== undefined,
  }));
}

function compare(left: string, right: string): number {
  return left < right ? -1 : left > right ? 1 : 0;
}
