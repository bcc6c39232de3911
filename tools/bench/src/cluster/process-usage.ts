import { readdirSync, readFileSync } from 'node:fs';

/** The CPU time and memory that a process has used since it began. */
export interface ProcessUsage {
  /** Seconds of CPU, user and system. */
  readonly cpuSeconds: number;
  /** The most memory it ever held, in bytes. */
  readonly peakBytes: number;
  /** The memory that it holds now (RSS), in bytes. */
  readonly residentBytes: number;
  /** The memory that it holds now, without the pages of mapped files, which the system can take back. */
  readonly anonymousBytes: number;
  /** Bytes that it has had written to a disk; absent where the system does not count them. */
  readonly writtenBytes?: number | undefined;
}

/** Clock ticks a second in `/proc`; the same on every Linux. */
const ticksPerSecond = 100;

/** Reads what a process has used; `undefined` where there is no `/proc`, or the process is gone. */
export function readProcessUsage(pid: number): ProcessUsage | undefined {
  return unlessGone(() => {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const status = readFileSync(`/proc/${pid}/status`, 'utf8');
    return { ...parseProcessUsage(stat, status), writtenBytes: readWrittenBytes(pid) };
  });
}

/** The CPU time of a process and of its descendants, the ended ones too; 0 where there is no `/proc`, or the process is gone. */
export function readFamilyCpuSeconds(pid: number): number {
  const read = (file: string): string => unlessGone(() => readFileSync(`/proc/${pid}/${file}`, 'utf8')) ?? '';
  // Fields 14 to 17: the process's own times, and those of the children that it has waited for.
  const ticks = fieldsOf(read('stat')).slice(11, 15);
  const children = read(`task/${pid}/children`).match(/\d+/g) ?? [];
  const seconds = [
    ...ticks.map((count) => Number(count) / ticksPerSecond),
    ...children.map((child) => readFamilyCpuSeconds(Number(child))),
  ];
  return seconds.reduce((sum, part) => sum + part, 0);
}

/** The CPU time of a process's first thread; `undefined` where there is no `/proc`, or the process is gone. */
export function readMainThreadCpuSeconds(pid: number): number | undefined {
  return unlessGone(() => parseProcessUsage(readFileSync(`/proc/${pid}/task/${pid}/stat`, 'utf8'), '').cpuSeconds);
}

/** How often each thread of a process has gone to sleep, by the thread's id; empty where there is no `/proc`, or the process is gone. */
export function readWakeUps(pid: number): Map<string, number> {
  const wakeUps = new Map<string, number>();
  for (const id of unlessGone(() => readdirSync(`/proc/${pid}/task`)) ?? []) {
    const status = unlessGone(() => readFileSync(`/proc/${pid}/task/${id}/status`, 'utf8'));
    if (status !== undefined) wakeUps.set(id, Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(status)?.[1] ?? 0));
  }
  return wakeUps;
}

function readWrittenBytes(pid: number): number | undefined {
  return unlessGone(() => Number(/^write_bytes: (\d+)/m.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1] ?? 0));
}

function unlessGone<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** The fields of `/proc/PID/stat` from the third on. A name with spaces or brackets ends at the last bracket. */
function fieldsOf(stat: string): string[] {
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/** Reads `/proc/PID/stat` and `/proc/PID/status`. Source: proc(5). */
export function parseProcessUsage(stat: string, status: string): ProcessUsage {
  const fields = fieldsOf(stat);
  // Fields 14 and 15, of which the first two are cut off.
  const ticks = Number(fields[11]) + Number(fields[12]);
  const bytesOf = (field: string): number =>
    1024 * Number(new RegExp(`^${field}:\\s*(\\d+) kB`, 'm').exec(status)?.[1] ?? 0);
  return {
    cpuSeconds: ticks / ticksPerSecond,
    peakBytes: bytesOf('VmHWM'),
    residentBytes: bytesOf('VmRSS'),
    anonymousBytes: bytesOf('RssAnon'),
  };
}
