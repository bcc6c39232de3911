/** A value of configuration as it stands. */
export interface ConfigValue {
  readonly key: string;
  /** Reading this field throws a `ValidationError` if the value is `unreadable`. */
  readonly value: string;
  /** Why the value cannot be decrypted; absent if it can. Only lists and watches have such values, as `get` rejects. */
  readonly unreadable?: string;
  /** The revision of the write that set it: what a compare-and-set compares. */
  readonly version: bigint;
  /** When the key was made, since it was last deleted; the epoch's beginning if another tool wrote it. */
  readonly createTime: Date;
  /** When the value was set; the epoch's beginning if another tool wrote it. */
  readonly updateTime: Date;
  readonly author: string | undefined;
  readonly comment: string | undefined;
  /** The metadata that were given with the value. */
  readonly metadata: Readonly<Record<string, string>>;
}

/** One version of a key's history. */
export interface ConfigVersion {
  readonly key: string;
  readonly version: bigint;
  readonly type: 'create' | 'update' | 'delete';
  /** The value; undefined for a deletion. Reading this field throws a `ValidationError` if the value is `unreadable`. */
  readonly value: string | undefined;
  /** Why the value cannot be decrypted; absent if it can. */
  readonly unreadable?: string;
  /** When this version was written. */
  readonly createTime: Date;
  readonly author: string | undefined;
  readonly comment: string | undefined;
}

/** The kind of a change. */
export const ConfigChangeType = Object.freeze({
  Create: 'create',
  Update: 'update',
  Delete: 'delete',
  /** Changes were missed, because they are compacted away: `values` holds the current state. */
  Reset: 'reset',
});

/** One of `ConfigChangeType`. */
export type ConfigChangeType = (typeof ConfigChangeType)[keyof typeof ConfigChangeType];

/** A message of a watch of configuration. */
export type ConfigChange =
  | {
      readonly type: 'create' | 'update' | 'delete';
      readonly key: string;
      /** The value before; none for a new key, nor where it was compacted away before it was read, or cannot be decrypted. */
      readonly oldValue: string | undefined;
      /** The value now; none for a deleted key. Reading this field throws a `ValidationError` if the value is `unreadable`. */
      readonly newValue: string | undefined;
      /** Why the new value cannot be decrypted; absent if it can. */
      readonly unreadable?: string;
      /** The revision of the change. A watch from `version + 1n` goes on behind it. */
      readonly version: bigint;
      /** When the value was written; when it was noticed, for a deletion or a value of another tool. */
      readonly timestamp: Date;
    }
  | {
      readonly type: 'reset';
      /** All values of the watched keys, in key order. */
      readonly values: readonly ConfigValue[];
      /** The revision that they were read at. */
      readonly version: bigint;
      readonly timestamp: Date;
    };
