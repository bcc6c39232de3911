import type { Entries } from './entry-comparison.ts';
import { isAtLeast, type ReleaseNumber, testedReleases } from './released-build.ts';

/** The names that public entries have gained since the latest release. Users are meant to call each, and the next release freezes it. */
export const additions: readonly string[] = [
  '@flotilla/collection: ClearableCollection',
  '@flotilla/collection: CollectionIndex',
  '@flotilla/queue: ClearableQueue',
  'flotilla: ClearableCollection',
  'flotilla: ClearableQueue',
  '@flotilla/collection: BoundsError',
  '@flotilla/collection: IncrementOptions',
  'flotilla: BoundsError',
  'flotilla: CloseOptions',
  'flotilla: CollectionIndex',
  'flotilla: CollectionView',
  'flotilla: ConfigCenter',
  'flotilla: ConfigChange',
  'flotilla: ConfigDiff',
  'flotilla: ConfigValue',
  'flotilla: ConfigVersion',
  'flotilla: ConfigWatch',
  'flotilla: Coordinator',
  'flotilla: DistributedLock',
  'flotilla: Election',
  'flotilla: HealthMonitor',
  'flotilla: IncrementOptions',
  'flotilla: JobList',
  'flotilla: Leader',
  'flotilla: Leadership',
  'flotilla: MigrationContext',
  'flotilla: MigrationResult',
  'flotilla: MultiLock',
  'flotilla: QueueSurvey',
  'flotilla: ReentrantLock',
  'flotilla: Registration',
  'flotilla: RegistrationEnd',
  'flotilla: RegistrationEvent',
  'flotilla: RewriteResult',
  'flotilla: ServiceChannel',
  'flotilla: ServiceInfo',
  'flotilla: ServiceList',
  'flotilla: ServiceRegistry',
  'flotilla: ServiceWatch',
  'flotilla: TransactionCollection',
  'flotilla: TransactionQueue',
  'flotilla: TypedConfig',
  'flotilla: TypedConfigValue',
  'flotilla: TypedConfigWatch',
  'flotilla: WholeFailedJob',
  'flotilla/coordination: CloseOptions',
  'flotilla/coordination: ElectionRunOptions',
  'flotilla/coordination: TypedConfigWatch',
  'flotilla/coordination: TypedConfigWatchOptions',
  'flotilla/runtime: CloseOptions',
  'flotilla/runtime: guardWorkerThreads',
  'flotilla/transaction: ClearableCollection',
  'flotilla/transaction: ClearableQueue',
  'flotilla/transaction: CollectionIndex',
  'flotilla/transaction: BoundsError',
  'flotilla/transaction: IncrementOptions',
];

/** The last release whose workspace packages count as released. Of a later one, only the packed package does. */
const lastOpenRelease = '0.6';

/** The releases whose interfaces this run compares. No later release stands in for the workspace packages of the last open one. */
export const comparedReleases = [...new Set<ReleaseNumber>([...testedReleases, lastOpenRelease])];

/** Those of a release's entries that have to keep working. */
export function frozenEntries(number: ReleaseNumber, entries: Entries): Entries {
  return isAtLeast(lastOpenRelease, number) ? entries : new Map([...entries].filter(([name]) => !name.startsWith('@')));
}
