import { mostReplicas, SchedulerError } from '@flotilla/scheduler-client';

/** The validation rule and the description of a setting. */
interface Rule<Value> {
  readonly default: Value;
  readonly description: string;
  /** Describes the expected value if `value` is invalid; otherwise returns `undefined`. */
  readonly violation: (value: unknown) => string | undefined;
}

/** A label by which stores are picked. Letter case does not matter. */
export interface LabelMatch {
  readonly key: string;
  readonly value: string;
}

/**
 * Everything that decides where replicas and leaders go, and how long old versions stay, with its default. Sizes are in MiB, times in
 * seconds. All of it can be changed while the cluster runs.
 */
const rules = {
  maxReplicas: whole(3, 1, mostReplicas, 'replicas of each region'),
  locationLabels: names(
    [],
    'labels that keep replicas apart, the outermost first, such as zone,rack; empty: zone and host, where there are enough',
  ),
  isolationLevel: text('', 'the location label in which all replicas of a region must differ; empty: none must'),
  leaderScheduleLimit: whole(4, 0, 10_000, 'changes of leader under way at once; 0 stops them'),
  regionScheduleLimit: whole(64, 0, 10_000, 'moves of replicas under way at once for balance; 0 stops them'),
  replicaScheduleLimit: whole(64, 0, 10_000, 'repairs of replicas under way at once; 0 stops them'),
  mergeScheduleLimit: whole(8, 0, 10_000, 'regions that merge at once; 0 stops merging'),
  hotRegionScheduleLimit: whole(4, 0, 10_000, 'moves of hot regions under way at once; 0 stops them'),
  hotHits: whole(3, 0, 1000, 'minutes of heavy traffic after which a region is hot'),
  balanceByLoad: flag(true, 'whether hot-region goes by CPU time; otherwise it goes by bytes, and splits nothing'),
  splitByLoad: flag(true, 'whether a region is split that is too heavy to even out the load'),
  busyCores: number(0.1, 0.001, 1000, 'a store that uses fewer cores is not relieved of load'),
  loadWindowSec: number(20, 1, 3600, 'how long a load must last before regions are moved or split for it'),
  maxSnapshotCount: whole(3, 0, 10_000, 'a store with more snapshots under way gets no replica; 0: any number'),
  maxPendingPeerCount: whole(16, 0, 10_000, 'a store with more lagging replicas gets no other; 0: any number'),
  maxAddsPerStore: whole(8, 0, 1000, 'replicas on their way to one store at once; 0: any number'),
  maxStoreDownSec: number(1800, 0.001, 86_400, 'silence of a store after which its replicas are replaced'),
  tolerantSizeRatio: number(0, 0, 1000, 'regions of difference between stores that balance leaves; 0: it chooses'),
  leaderSchedulePolicy: oneOf('count', ['count', 'size'], 'whether stores are to lead equally many regions, or bytes'),
  highSpaceRatio: number(0.6, 0, 1, 'use of a disk up to which only the size of its regions counts'),
  lowSpaceRatio: number(0.8, 0, 1, 'use of a disk from which only its free space counts'),
  maxMergeRegionSizeMiB: whole(20, 0, 1_000_000, 'a larger region does not merge into another'),
  maxMergeRegionKeys: whole(200_000, 0, 1e12, 'a region with more keys does not merge into another'),
  maxMergeTargetMiB: whole(500, 0, 1_000_000, 'nothing merges into a larger region'),
  splitMergeIntervalSec: number(3600, 0, 31_536_000, 'no region merges for so long after a split'),
  oneWayMerge: flag(false, 'whether regions merge into the next one only'),
  storeLimitPerMin: number(0, 0, 1e6, 'replicas that a store may get in a minute; 0: any number'),
  rejectLeader: labels([], 'stores with one of these labels lead nothing, such as role=backup'),
  leaderPreference: rule(
    [],
    'stores with the first of these labels lead if they can, then those with the next, such as zone=a,zone=b; or fastest',
    (value) =>
      value === 'fastest' || (Array.isArray(value) && value.every((each) => isLabel(each) && each.value !== '')),
    'fastest, or labels such as zone=a,zone=b',
  ) as Rule<'fastest' | readonly LabelMatch[]>,
  peerOperatorTimeoutSec: number(600, 1, 86_400, 'time for a change that moves replicas'),
  leaderOperatorTimeoutSec: number(10, 1, 86_400, 'time for a change that moves leadership only'),
  patrolBatch: whole(128, 1, 100_000, 'regions that are looked at in one go'),
  removeDownReplica: flag(true, 'whether replicas on dead stores are replaced'),
  replaceOfflineReplica: flag(true, 'whether replicas on leaving stores are replaced'),
  makeUpReplica: flag(true, 'whether missing replicas are added'),
  removeExtraReplica: flag(true, 'whether replicas beyond maxReplicas are removed'),
  locationReplacement: flag(true, 'whether replicas move to a better location'),
  namespaceRelocation: flag(true, 'whether replicas move to stores of their namespace'),
  versionLifetimeSec: rule(
    0,
    "how long old versions can be read; 0: as the nodes' --version-lifetime-ms says",
    (value) => value === 0 || (typeof value === 'number' && value >= 10 && value <= 31_536_000),
    '0, or a number from 10 to 31536000',
  ) as Rule<number>,
} as const;

/** The name of a setting. */
export type SettingName = keyof typeof rules;

/** How regions are placed; sizes in MiB, times in seconds. `settingTable` says what each is for. */
export type PlacementSettings = {
  readonly [Name in SettingName]: (typeof rules)[Name] extends Rule<infer Value> ? Value : never;
};

/** One line of the table of settings. */
export interface SettingEntry {
  readonly name: SettingName;
  readonly default: unknown;
  readonly description: string;
}

/** Every setting with its default and what it is for. */
export const settingTable: readonly SettingEntry[] = (Object.keys(rules) as SettingName[]).map((name) => {
  return { name, default: rules[name].default, description: rules[name].description };
});

/** The defaults, as the table has them. */
export const defaultPlacementSettings = Object.freeze(
  Object.fromEntries(settingTable.map((entry) => [entry.name, entry.default])),
) as PlacementSettings;

/**
 * Puts changes into settings.
 *
 * @throws {SchedulerError} with code `invalidArgument` that names everything wrong with them.
 */
export function changeSettings(settings: PlacementSettings, changes: Readonly<Record<string, unknown>>) {
  const changed = { ...settings, ...changes } as PlacementSettings;
  const violations = Object.entries(changes).flatMap(([name, value]) => {
    if (!isSettingName(name)) return [`${name}: there is no such setting`];
    const expected = rules[name].violation(value);
    return expected === undefined ? [] : [`${name}: expected ${expected}, got ${JSON.stringify(value)}`];
  });
  if (violations.length === 0 && changed.lowSpaceRatio < changed.highSpaceRatio) {
    violations.push('lowSpaceRatio: must not be below highSpaceRatio');
  }
  if (violations.length > 0) throw new SchedulerError('invalidArgument', violations.join('; '));
  return Object.freeze(changed);
}

/** Whether there is a setting of this name. */
export function isSettingName(name: string): name is SettingName {
  return Object.hasOwn(rules, name);
}

/**
 * Parses a setting from the command line: `true`, `12`, `zone,rack`, `role=backup`.
 *
 * @throws {SchedulerError} with code `invalidArgument` when there is no such setting. The value is checked by `changeSettings`.
 */
export function parseSetting(name: string, written: string): unknown {
  if (!isSettingName(name)) throw new SchedulerError('invalidArgument', `${name}: there is no such setting`);
  const sample = rules[name].default as unknown;
  const parts = written
    .split(',')
    .map((part) => part.trim())
    .filter((part) => part !== '');
  if (name === 'leaderPreference' && written.trim() === 'fastest') return 'fastest';
  if (name === 'rejectLeader' || name === 'leaderPreference') {
    return parts.map((part) => {
      const [key = '', ...value] = part.split('=');
      return { key, value: value.join('=') };
    });
  }
  if (Array.isArray(sample)) return parts;
  if (typeof sample === 'boolean') return written === 'true' ? true : written === 'false' ? false : written;
  if (typeof sample === 'number')
    return written.trim() !== '' && Number.isFinite(Number(written)) ? Number(written) : written;
  return written;
}

/** A setting's value as `parseSetting` reads it. */
export function formatSetting(value: unknown): string {
  if (!Array.isArray(value)) return String(value);
  return value
    .map((each: string | LabelMatch) => (typeof each === 'string' ? each : `${each.key}=${each.value}`))
    .join();
}

function whole(initial: number, least: number, most: number, description: string): Rule<number> {
  const fits = (value: unknown): boolean =>
    Number.isSafeInteger(value) && Number(value) >= least && Number(value) <= most;
  return rule(initial, description, fits, `a whole number from ${least} to ${most}`);
}

function number(initial: number, least: number, most: number, description: string): Rule<number> {
  const fits = (value: unknown): boolean => typeof value === 'number' && value >= least && value <= most;
  return rule(initial, description, fits, `a number from ${least} to ${most}`);
}

function flag(initial: boolean, description: string): Rule<boolean> {
  return rule(initial, description, (value) => typeof value === 'boolean', 'true or false');
}

function text(initial: string, description: string): Rule<string> {
  return rule(initial, description, (value) => typeof value === 'string', 'a text');
}

function oneOf<Choice extends string>(initial: Choice, choices: readonly Choice[], description: string): Rule<Choice> {
  return rule(initial, description, (value) => choices.includes(value as Choice), choices.join(' or '));
}

function names(initial: readonly string[], description: string): Rule<readonly string[]> {
  const fits = (value: unknown): boolean =>
    Array.isArray(value) && value.every((each) => typeof each === 'string' && each !== '');
  return rule(initial, description, fits, 'names, with commas between them');
}

function isLabel(each: Partial<LabelMatch> | null): boolean {
  return typeof each?.value === 'string' && typeof each.key === 'string' && each.key !== '';
}

function labels(initial: readonly LabelMatch[], description: string): Rule<readonly LabelMatch[]> {
  return rule(
    initial,
    description,
    (value) => Array.isArray(value) && value.every(isLabel),
    'labels such as role=backup',
  );
}

function rule<Value>(
  initial: Value,
  description: string,
  fits: (value: unknown) => boolean,
  expected: string,
): Rule<Value> {
  return { default: initial, description, violation: (value) => (fits(value) ? undefined : expected) };
}
