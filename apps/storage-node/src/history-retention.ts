import type { CoordinationMachineConfig } from '@flotilla/coordination/machine';
import { durationMsOf } from './etcd/duration.ts';

/** etcd's options for automatic compaction. */
export interface RetentionOptions {
  readonly etcdAutoCompactionMode?: 'periodic' | 'revision' | undefined;
  readonly etcdAutoCompactionRetention?: string | undefined;
}

const hourMs = 3_600_000;

/** The machine's settings for the options, as etcd reads them; `undefined` for a retention that makes no sense in its mode. */
export function retentionOf(options: RetentionOptions): Partial<CoordinationMachineConfig> | undefined {
  const { etcdAutoCompactionMode: mode, etcdAutoCompactionRetention: text } = options;
  if (text === undefined) return {};
  const isNumber = /^\d{1,15}$/.test(text);
  if (mode === 'revision') return isNumber ? { retainedRevisions: Number(text), retainedMs: 0 } : undefined;
  const retainedMs = isNumber ? Number(text) * hourMs : durationMsOf(text);
  if (retainedMs === undefined) return undefined;
  // A time that was asked for is kept whatever memory it takes.
  return { retainedRevisions: retainedMs === 0 ? 0 : 1, retainedMs, retainedHeapBytes: Number.POSITIVE_INFINITY };
}
