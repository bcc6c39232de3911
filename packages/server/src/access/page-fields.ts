// The fields of the calls by which a leader writes a page of entries or rows.
import type { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, compareKeys, indexCatalogKey, indexOfRow, prefixEnd, splitEntryKey } from '@flotilla/region';
import { also, bound, flag, list, message, type Rule, upTo, valid } from './field-rules.ts';
import { readsKeys, writesKeys, writesRange } from './key-demand.ts';
import { context, key, value } from './store-fields.ts';
import { entryRange, maxKeys, timestamp } from './transaction-fields.ts';

type Clear = kvrpcpb.ClearEntriesRequest;

const area = 'transactions';

/** The rows belong to those who have the whole collection. */
const schemaVersion: Rule<bigint, Clear> = {
  refusalOf(_version, _config, { endKey, startKey }) {
    const name = splitEntryKey(startKey)?.name;
    const isWithin = name !== undefined && compareKeys(endKey, prefixEnd(collectionPrefix(name))) <= 0;
    return isWithin ? undefined : 'the range must lie within one collection';
  },
  demandsOf(_version, { startKey }) {
    const catalog = [indexCatalogKey(splitEntryKey(startKey)?.name ?? '')];
    return [...readsKeys(area, catalog), ...writesKeys(area, catalog)];
  },
};

/** The permissions for the range cover the keys. */
const namedKeys = also<readonly Uint8Array[], Clear>(list(maxKeys, key), (keys, _config, { endKey }) =>
  keys.every((one, at) => compareKeys(one, keys[at + 1] ?? endKey) < 0)
    ? undefined
    : 'must ascend, and lie before end_key',
);

/** The keys between two rows of a collection are its rows too. */
const rowKeys: Rule<readonly Uint8Array[]> = {
  ...also<readonly Uint8Array[], unknown>(list(maxKeys, key), (keys) => {
    const [first, last] = [keys[0], keys.at(-1)].map((one) => one && indexOfRow(one));
    if (first === undefined || first.collection !== last?.collection || first.id !== last.id)
      return 'must be rows of one index';
    return keys.every((one, at) => at === 0 || compareKeys(keys[at - 1] as Uint8Array, one) < 0)
      ? undefined
      : 'must ascend';
  }),
  demandsOf: (keys) => [...readsKeys(area, keys.slice(0, 1)), ...writesKeys(area, keys.slice(0, 1))],
};

/** The rule of each request. */
export const pageFields = {
  clearEntries: message<Clear>({
    ...{ context, ...entryRange, version: timestamp, startTs: timestamp, isRepeated: flag, overrules: flag },
    endKey: { ...bound, demandsOf: (end, { startKey }) => writesRange(area, startKey, end) },
    // The handler decodes it.
    condition: upTo(({ maxRequestBytes }) => maxRequestBytes),
    indexGeneration: schemaVersion,
    named: message<kvrpcpb.IndexedKeys, Clear>({ keys: namedKeys, rowsStart: bound, rowsEnd: bound }),
  }),

  fillRows: message<kvrpcpb.FillRowsRequest>({
    ...{ context, version: timestamp, keys: rowKeys },
    values: also<readonly Uint8Array[], kvrpcpb.FillRowsRequest>(list(maxKeys, value), (values, _config, { keys }) =>
      values.length === keys.length ? undefined : 'must have one item for each key',
    ),
  }),

  removeRows: message<kvrpcpb.RemoveRowsRequest>({
    ...{ context, from: bound, safePoint: timestamp },
    prefix: also(key, (prefix) => (indexOfRow(prefix) === undefined ? 'must name an index' : undefined)),
    cf: valid(
      (name: string) => ['write', 'history', 'default'].includes(name),
      () => 'must be write, history or default',
    ),
  }),
};
