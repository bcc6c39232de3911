import type { Entries } from './entry-comparison.ts';
import { isAtLeast, type ReleaseNumber, testedReleases } from './released-build.ts';

const whereNames = [
  ...['allOf', 'anyOf', 'gt', 'gte', 'has', 'lt', 'lte', 'not', 'oneOf', 'startsWith'],
  ...['GroupBy', 'Patch', 'QueryableCollection', 'QueryableIndex', 'Where'],
];

/** The names that public entries have gained since the latest release. Users are meant to call each, and the next release freezes it. */
export const additions: readonly string[] = [
  'flotilla: SlowCall',
  ...['ChangeRange', 'ChangesOptions', 'Commit', 'CommitChange'].map((name) => `flotilla: ${name}`),
  // Parts of the types of handles and conditions, which the declaration files of programs name.
  ...['DeclaredBy', 'DeclaredIndex', 'DeclaredLookups', 'DeclaredViewBy'].map((name) => `flotilla: ${name}`),
  ...['Compared', 'IndexQueries', 'NoClear', 'Operator'].map((name) => `flotilla: ${name}`),
  'flotilla/runtime: guardWorkerThreads',
  ...['flotilla', 'flotilla/transaction'].flatMap((entry) => whereNames.map((name) => `${entry}: ${name}`)),
];

/** The last release whose workspace packages count as released. Of a later one, only the packed package does. */
const lastOpenRelease = '0.6';

/** The releases whose interfaces this run compares. No later release stands in for the workspace packages of the last open one. */
export const comparedReleases = [...new Set<ReleaseNumber>([...testedReleases, lastOpenRelease])];

/** Those of a release's entries that have to keep working. */
export function frozenEntries(number: ReleaseNumber, entries: Entries): Entries {
  return isAtLeast(lastOpenRelease, number) ? entries : new Map([...entries].filter(([name]) => !name.startsWith('@')));
}
