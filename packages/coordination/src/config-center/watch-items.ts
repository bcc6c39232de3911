import type { KeyValue } from '../backend/key-value.ts';
import type { ConfigChange, ConfigValue } from './config-value.ts';
import type { WatchItems } from './config-watch.ts';

/** Gives a stored value, with its key as the watch's reader names it. */
type Decode = (kv: KeyValue) => ConfigValue;

/** The changes of keys, each with the old value and the new one. */
export function changeItems(
  decode: Decode,
  keyOf: (kv: KeyValue) => string,
  now: () => Date,
): WatchItems<ConfigChange> {
  return {
    ofState: (kvs, version) => [{ type: 'reset', values: kvs.map(decode), version, timestamp: now() }],
    ofEvent({ type, kv, previous }) {
      const version = kv.modRevision;
      const oldValue = previous === undefined ? undefined : decode(previous).value;
      // A deletion brings the key alone.
      if (type === 'delete') return { type, key: keyOf(kv), oldValue, newValue: undefined, version, timestamp: now() };
      const { key, value, updateTime } = decode(kv);
      const timestamp = updateTime.getTime() === 0 ? now() : updateTime;
      return { type: kv.version === 1n ? 'create' : 'update', key, oldValue, newValue: value, version, timestamp };
    },
  };
}

/** The values of one key, as `get` gives them. A value that is read again after a compaction is not repeated. */
export function valueItems(decode: Decode): WatchItems<ConfigValue | undefined> {
  const versionOf = (kv: KeyValue | undefined): bigint => kv?.modRevision ?? 0n;
  let lastVersion: bigint | undefined;
  const itemOf = (kv: KeyValue | undefined): ConfigValue | undefined => {
    lastVersion = versionOf(kv);
    return kv && decode(kv);
  };
  return {
    ofState: ([kv]) => (versionOf(kv) === lastVersion ? [] : [itemOf(kv)]),
    ofEvent: ({ type, kv }) => itemOf(type === 'delete' ? undefined : kv),
  };
}
