// A cluster remembers the settings with which its archive was started. A later start changes only the settings that it names.
import type { ArchiveSettings } from './archive-settings.ts';

/** The archive that an administrator has started, and in which cluster. */
export interface ArchiveOrder extends ArchiveSettings {
  readonly keepMs: number;
  readonly clusterId: number;
}

/** Stands in an order until the target has told its `keep`. No file is removed under this one. */
const unknownKeepMs = Number.MAX_SAFE_INTEGER;

/** The order for an archive with these settings. */
export function orderOf(settings: ArchiveSettings, clusterId: number): ArchiveOrder {
  return { ...settings, keepMs: settings.keepMs ?? unknownKeepMs, clusterId };
}

/** The inverse of `orderOf`. */
export function settingsOf({ answersKnocks = false, intervalMs, keepMs, keyFile, url }: ArchiveOrder): ArchiveSettings {
  return { url, keepMs: keepMs === unknownKeepMs ? undefined : keepMs, keyFile, intervalMs, answersKnocks };
}

/** The given settings, with those of the same archive's order for all that are left out. */
export function completedSettings(given: ArchiveSettings, order: ArchiveOrder | undefined): ArchiveSettings {
  if (order?.url !== given.url) return given;
  const stored = settingsOf(order);
  return {
    url: given.url,
    keepMs: given.keepMs ?? stored.keepMs,
    keyFile: given.keyFile ?? stored.keyFile,
    intervalMs: given.intervalMs ?? stored.intervalMs,
    answersKnocks: given.answersKnocks || stored.answersKnocks,
  };
}
