import type { App, InstanceRecord } from '../app.ts';
import { type Instance, instanceStatus } from '../instance.ts';
import { type ResultCode, resultCode } from './result-code.ts';

/** An answer as it goes over the wire. A long one comes in pieces, so that nothing has to hold all of it. */
export interface Answer {
  readonly status: number;
  readonly body: string | Uint8Array | Iterable<string>;
  /** The timestamps of the lists in an answer to `polls`, by appid. */
  readonly latest?: ReadonlyMap<string, bigint> | undefined;
}

/** A node as the answer of `nodes` lists it. */
export interface ListedNode {
  readonly address: string;
  readonly isLost: boolean;
  readonly zone: string;
}

/** The answer to a change that was made. */
export const doneAnswer: Answer = Object.freeze({ status: 200, body: envelope(resultCode.done) });

/** An answer without data; `reason` is for people. */
export function codeAnswer(code: ResultCode, reason?: string, status = 200): Answer {
  return { status, body: envelope(code, reason) };
}

/** The body of an answer; `data` is JSON text. */
export function envelope(code: ResultCode, reason?: string, data?: string): string {
  const message = reason === undefined ? `"${code}"` : JSON.stringify(reason);
  return `{"code":${code},"message":${message},"ttl":1${data === undefined ? '' : `,"data":${data}`}}`;
}

/** An answer with data, which is JSON text. */
export function dataAnswer(data: string, code: ResultCode = resultCode.done): Answer {
  return { status: 200, body: envelope(code, undefined, data) };
}

/** The answer to `polls`, which has no `ttl` and names the apps that do not exist. */
export function pollsBody(lists: Iterable<readonly [appid: string, list: string]>, missing: readonly string[]): string {
  const error = missing.length === 0 ? '' : `,"error":{"-404":${JSON.stringify(missing)}}`;
  return `{"code":0,"message":"0","data":${objectOf(lists)}${error}}`;
}

/** A JSON object of members whose values are JSON text. */
export function objectOf(members: Iterable<readonly [name: string, value: string]>): string {
  const parts: string[] = [];
  for (const [name, value] of members) parts.push(`${JSON.stringify(name)}:${value}`);
  return `{${parts.join(',')}}`;
}

/** An instance as JSON. Timestamps are numbers, with all their digits. */
export function instanceText(instance: Instance): string {
  const { region, zone, env, appid, hostname, addrs, version, metadata, status } = instance;
  const content = JSON.stringify({ region, zone, env, appid, hostname, addrs, version, metadata, status });
  return (
    `${content.slice(0, -1)}${overrideText(instance)},"reg_timestamp":${instance.regTimestamp},"up_timestamp":${instance.upTimestamp}` +
    `,"renew_timestamp":${instance.renewTimestamp},"dirty_timestamp":${instance.dirtyTimestamp}` +
    `,"latest_timestamp":${instance.latestTimestamp}}`
  );
}

function overrideText({ override }: Instance): string {
  if (override === undefined) return '';
  const { status = 0, setAt, ownStatus } = override;
  return `,"override":{"status":${status},"own_status":${ownStatus},"set_timestamp":${setAt}}`;
}

/** The instances of an app by zone, with the app's timestamp; those alone whose status is among the bits. */
export function appText(app: App, zone: string, statuses: number): string {
  const zones = zone === '' ? [...app.zones.values()] : [app.zones.get(zone)].filter((each) => each !== undefined);
  const lists = zones.map((each) => [each.zone, listText(each.instances.values(), statuses)] as const);
  return `{"instances":${objectOf(lists)},"latest_timestamp":${app.latest}${scheduleText(app)}}`;
}

/** The `scheduler` field, left out when the app has no schedule: some clients fail on any shape but the one they know. */
function scheduleText({ schedule }: App): string {
  return schedule === undefined ? '' : `,"scheduler":${schedule}`;
}

/**
 * The delta of an app's ready instances since a poller's list: instances that were added or changed, and instances to remove. Undefined
 * when the app's departures do not reach back that far.
 */
export function appDeltaText(app: App, zone: string, since: bigint): string | undefined {
  if (since < app.forgottenUntil || since === 0n) return undefined;
  const removed = new Map<string, { readonly zone: string; readonly hostname: string }>();
  const note = (of: string, hostname: string): void => {
    removed.set(JSON.stringify([of, hostname]), { zone: of, hostname });
  };
  for (const { zone: of, hostname, leftAt } of app.departures) {
    if (leftAt > since && (zone === '' || zone === of)) note(of, hostname);
  }
  const lists: (readonly [string, string])[] = [];
  for (const each of app.zones.values()) {
    if (zone !== '' && zone !== each.zone) continue;
    const texts: string[] = [];
    for (const instance of each.instances.values()) {
      if (instance.changedAt <= since) continue;
      if (instance.status !== instanceStatus.ready) {
        note(each.zone, instance.hostname);
        continue;
      }
      removed.delete(JSON.stringify([each.zone, instance.hostname]));
      texts.push(instanceText(instance));
    }
    if (texts.length > 0) lists.push([each.zone, `[${texts.join(',')}]`]);
  }
  const gone = JSON.stringify([...removed.values()]);
  return `{"delta":true,"instances":${objectOf(lists)},"removed":${gone},"latest_timestamp":${app.latest}${scheduleText(app)}}`;
}

function listText(instances: Iterable<InstanceRecord>, statuses: number): string {
  const texts: string[] = [];
  for (const instance of instances) if ((instance.status & statuses) !== 0) texts.push(instanceText(instance));
  return `[${texts.join(',')}]`;
}

/** So many instances make a piece of a long answer. */
const instancesPerPiece = 500;

/** The body of `fetch/all`, in pieces: all instances by appid, whatever their env. */
export function* everythingBody(apps: Iterable<App>): Iterable<string> {
  const byAppid = new Map<string, App[]>();
  for (const app of apps) {
    byAppid.getOrInsert(app.appid, []).push(app);
  }
  let piece = '{"code":0,"message":"0","ttl":1,"data":{';
  let pending = 0;
  let appSeparator = '';
  for (const [appid, sharing] of byAppid) {
    piece += `${appSeparator}${JSON.stringify(appid)}:[`;
    appSeparator = ',';
    let separator = '';
    for (const instance of instancesOf(sharing)) {
      piece += separator + instanceText(instance);
      separator = ',';
      pending += 1;
      if (pending < instancesPerPiece) continue;
      yield piece;
      piece = '';
      pending = 0;
    }
    piece += ']';
  }
  yield `${piece}}}`;
}

function* instancesOf(apps: readonly App[]): Iterable<InstanceRecord> {
  for (const app of apps) yield* app.instances();
}

/** The nodes of a zone as JSON. */
export function nodesText(nodes: readonly ListedNode[]): string {
  return JSON.stringify(nodes.map(({ address, isLost, zone }) => ({ addr: address, status: isLost ? 1 : 0, zone })));
}
