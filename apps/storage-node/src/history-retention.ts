import type { CoordinationMachineConfig } from '@flotilla/coordination/machine';

/** etcd's options for automatic compaction. */
export interface RetentionOptions {
  readonly etcdAutoCompactionMode?: 'periodic' | 'revision' | undefined;
  readonly etcdAutoCompactionRetention?: string | undefined;
}

const unitMs = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1_000, m: 60_000, h: 3_600_000 } as const;
const durationPart = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h)/gy;

/** The machine's settings for the options, as etcd reads them; `undefined` for a retention that makes no sense in its mode. */
export function retentionOf(options: RetentionOptions): Partial<CoordinationMachineConfig> | undefined {
  const { etcdAutoCompactionMode: mode, etcdAutoCompactionRetention: text } = options;
  if (text === undefined) return {};
  const isNumber = /^\d{1,15}$/.test(text);
  if (mode === 'revision') return isNumber ? { retainedRevisions: Number(text), retainedMs: 0 } : undefined;
  const retainedMs = isNumber ? Number(text) * unitMs.h : durationMsOf(text);
  if (retainedMs === undefined) return undefined;
  // A time that was asked for is kept whatever memory it takes.
  return { retainedRevisions: retainedMs === 0 ? 0 : 1, retainedMs, retainedHeapBytes: Number.POSITIVE_INFINITY };
}

/** Reads a duration as Go writes it, such as `1h30m`. */
function durationMsOf(text: string): number | undefined {
  const parts = [...text.matchAll(durationPart)];
  if (text === '' || parts.map(([part]) => part).join('') !== text) return undefined;
  return parts.reduce((sum, [, count, unit]) => sum + Number(count) * unitMs[unit as keyof typeof unitMs], 0);
}
