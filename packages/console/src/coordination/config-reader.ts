import {
  ConfigLayout,
  ConfigRecords,
  type ConfigValue,
  type CoordinationBackend,
  type Coordinator,
  defaultConfigCenterConfig,
  type KeyValue,
  linesBetween,
} from '@flotilla/coordination';
import type {
  ConfigEntries,
  ConfigEntryView,
  ConfigHistory,
  ConfigVersionView,
  DeletedConfig,
} from '../api/coordination.ts';

/** Where the console finds configuration: under the default prefix. */
export const configLayout = new ConfigLayout(defaultConfigCenterConfig.keyPrefix);
/** The console has no encryption keys. */
const records = new ConfigRecords();

const pageSize = 50;
const mostDeletedKeys = 200;
const shownCharacters = 200;
const mostVersions = defaultConfigCenterConfig.maxVersionHistory;

/** The first values, and the number of all. */
export async function readFirstConfig(
  backend: CoordinationBackend,
  limit: number,
): Promise<{ readonly config: readonly ConfigEntryView[]; readonly configCount: number }> {
  const { count, kvs } = await backend.range({ ...configLayout.valueRange(''), limit });
  return { config: kvs.map((kv) => entryView(decoded(kv))), configCount: Number(count) };
}

/** One page of the values whose keys contain `search`, in any letter case. A page beyond the end gives the last one. */
export async function searchConfig(
  backend: CoordinationBackend,
  search: string,
  wantedPage: number,
): Promise<Omit<ConfigEntries, 'isEditable'>> {
  const { kvs, revision } = await backend.range({ ...configLayout.valueRange(''), keysOnly: true });
  const wanted = search.toLowerCase();
  const matches = kvs.filter(({ key }) => configLayout.keyOfValue(key).toLowerCase().includes(wanted));
  const pageCount = Math.max(1, Math.ceil(matches.length / pageSize));
  const page = Math.min(wantedPage, pageCount);
  const found = await Promise.all(
    matches.slice((page - 1) * pageSize, page * pageSize).map(({ key }) => backend.range({ key, revision })),
  );
  const entries = found.flatMap((range) => range.kvs.map((kv) => entryView(decoded(kv))));
  return { entries, page, pageCount, matchCount: matches.length, count: kvs.length };
}

/** The keys that contain `search`, in any letter case, and whose values were deleted. */
export async function searchDeletedConfig(backend: CoordinationBackend, search: string): Promise<DeletedConfig> {
  const { kvs, revision } = await backend.range({ ...configLayout.valueRange(''), keysOnly: true });
  const versions = await backend.range({ ...configLayout.historyRange(), keysOnly: true, revision });
  const present = new Set(kvs.map(({ key }) => configLayout.keyOfValue(key)));
  const deleted = new Set(versions.kvs.map(({ key }) => configLayout.keyOfVersion(key))).difference(present);
  const matches = [...deleted].filter((key) => key.toLowerCase().includes(search.toLowerCase()));
  return { keys: matches.slice(0, mostDeletedKeys), matchCount: matches.length };
}

/** A key's present value, also where that cannot be decrypted. */
export async function readConfigValue(backend: CoordinationBackend, key: string): Promise<ConfigValue | undefined> {
  const [kv] = (await backend.range({ key: configLayout.valueKey(key) })).kvs;
  return kv && decoded(kv);
}

/** A value as pages show it, with at most `characters` of its text. */
export function entryView(found: ConfigValue, characters = shownCharacters): ConfigEntryView {
  const isEncrypted = found.unreadable !== undefined;
  const whole = isEncrypted ? '' : found.value;
  const isShortened = whole.length > characters;
  return {
    key: found.key,
    value: isShortened ? whole.slice(0, characters).replace(/\p{Surrogate}$/u, '') : whole,
    version: String(found.version),
    updatedAtMs: found.updateTime.getTime(),
    author: found.author ?? '',
    isEncrypted,
    isShortened,
  };
}

/** The latest versions of a value, each with what it changed. `letOthers` yields to the event loop between two comparisons. */
export async function readConfigHistory(
  coordinator: Coordinator,
  key: string,
  letOthers: () => Promise<void> = async () => {},
): Promise<Omit<ConfigHistory, 'isEditable'>> {
  const kept = await coordinator.configCenter().getHistory(key, mostVersions + 1);
  const views: ConfigVersionView[] = [];
  let before: string | undefined;
  for (const found of kept) {
    const isEncrypted = found.unreadable !== undefined;
    const value = isEncrypted ? undefined : found.value;
    views.push({
      version: String(found.version),
      type: found.type,
      atMs: found.createTime.getTime(),
      author: found.author ?? '',
      comment: found.comment ?? '',
      changes: isEncrypted ? [] : linesBetween(before, value),
      isEncrypted,
    });
    before = value;
    await letOthers();
  }
  return { key, versions: views.slice(-mostVersions).reverse(), hasOlder: kept.length > mostVersions };
}

function decoded(kv: KeyValue): ConfigValue {
  return records.decodeValue(configLayout.keyOfValue(kv.key), kv);
}
