import type { flotillapb } from '@flotilla/protocol';
import type { Registry } from 'prom-client';
import { ScrapedMetrics } from './scraped-metrics.ts';

/** Adds the metrics of a database's archive to `registry`. They have samples only while `status` gives one. */
export function registerArchiveMetrics(registry: Registry, status: () => flotillapb.ArchiveStatus | undefined): void {
  const metrics = new ScrapedMetrics(registry, 'flotilla_archive_');
  const gauge = (name: string, help: string, read: (archive: flotillapb.ArchiveStatus) => number): void =>
    metrics.gauge(name, help, () => {
      const archive = status();
      return archive === undefined ? [] : read(archive);
    });
  gauge(
    'lag_seconds',
    'The time whose writes a restore from the archive might lack. Only the node that writes the archive reports it, so take the maximum.',
    ({ lagMs }) => lagMs / 1_000,
  );
  gauge(
    'failing',
    '1 while a step of the archive fails, such as an upload, a full backup or the removal of old files.',
    ({ problem }) => (problem === '' ? 0 : 1),
  );
  gauge(
    'full_backup_timestamp_seconds',
    "The Unix time of the archive's latest full backup; 0 while the changes follow none.",
    ({ fullBackupMs }) => fullBackupMs / 1_000,
  );
}
