import { readFileSync } from 'node:fs';

/** The kinds of calls whose service is measured. */
export const callKinds = ['raw', 'get', 'put', 'counter', 'expiry', 'transaction', 'watch', 'lock', 'etcd'] as const;

/** One of `callKinds`. */
export type CallKind = (typeof callKinds)[number];

/** The end of one call, as a caller prints it. Times are Unix time in milliseconds. */
export interface CallRecord {
  readonly kind: CallKind;
  readonly beganMs: number;
  readonly endedMs: number;
  /** Why the call failed. */
  readonly error?: string;
  /** The guarantee that its result has broken. */
  readonly violation?: string;
}

/** The records in a caller's log, which may have other lines too. */
export function readRecords(logPath: string): CallRecord[] {
  const lines = readFileSync(logPath, 'utf8').split('\n').slice(0, -1);
  return lines.filter((line) => line.startsWith('{"kind"')).map((line) => JSON.parse(line) as CallRecord);
}

/** The longest time from `fromMs` to `toMs` in which no call of a kind succeeded. Calls that began earlier do not count. */
export function longestGapMs(records: readonly CallRecord[], kind: CallKind, fromMs: number, toMs: number): number {
  const ends = successesOf(records, kind, fromMs, toMs).map(({ endedMs }) => endedMs);
  const marks = [fromMs, ...ends, toMs];
  return marks.reduce((longest, mark, at) => Math.max(longest, mark - (marks[at - 1] ?? mark)), 0);
}

/** The calls of a kind that began and succeeded between two times. */
export function successesOf(
  records: readonly CallRecord[],
  kind: CallKind,
  fromMs: number,
  toMs: number,
): CallRecord[] {
  return records.filter(
    (one) => one.kind === kind && one.error === undefined && one.beganMs >= fromMs && one.endedMs <= toMs,
  );
}
