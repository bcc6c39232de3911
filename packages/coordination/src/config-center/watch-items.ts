import type { KeyValue } from '../backend/key-value.ts';
import { ValidationError } from '../coordination-error.ts';
import type { ConfigChange, ConfigValue } from './config-value.ts';
import type { WatchItems } from './config-watch.ts';
import { withUnreadable } from './unreadable-value.ts';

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
      const before = previous && decode(previous);
      const oldValue = before?.unreadable === undefined ? before?.value : undefined;
      // A deletion brings the key alone.
      if (type === 'delete') return { type, key: keyOf(kv), oldValue, newValue: undefined, version, timestamp: now() };
      const found = decode(kv);
      const { key, unreadable, updateTime } = found;
      const timestamp = updateTime.getTime() === 0 ? now() : updateTime;
      const change = { type: kv.version === 1n ? 'create' : 'update', key, oldValue } as const;
      if (unreadable === undefined) return { ...change, newValue: found.value, version, timestamp };
      return withUnreadable({ ...change, version, timestamp }, 'newValue', new ValidationError(unreadable));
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
