import type { KeyValue } from '../backend/key-value.ts';
import { ValidationError } from '../coordination-error.ts';
import type { ConfigValue, ConfigVersion } from './config-value.ts';
import { isValueRecord, isVersionRecord, type RecordContent } from './record-shape.ts';
import { withUnreadable } from './unreadable-value.ts';
import type { ValueCipher } from './value-cipher.ts';

/** The size up to which any value fits: base64 adds a third, and a write of at most 1.5 MiB holds the value twice. */
export const safeValueBytes = 512 * 1024;
/** A value whose JSON is longer than this would not fit twice into a write. */
const mostPlainBytes = 700 * 1024;

/** The author of a write, and the reason for it. */
export interface WriteNote {
  readonly author?: string | undefined;
  readonly comment?: string | undefined;
}

/** Encodes values and versions as stored records, and decodes them. */
export class ConfigRecords {
  readonly #cipher: ValueCipher | undefined;

  /** @param cipher Encrypts values; they are stored as they are unless given. */
  constructor(cipher?: ValueCipher) {
    this.#cipher = cipher;
  }

  encodeValue(
    key: string,
    value: string,
    times: { readonly createTime: Date; readonly updateTime: Date },
    note: WriteNote & { readonly metadata?: Readonly<Record<string, string>> | undefined },
  ): Uint8Array {
    const { author, comment, metadata } = note;
    return encode({ ...this.#content(key, value), ...times, author, comment, metadata });
  }

  encodeVersion(
    key: string,
    type: ConfigVersion['type'],
    value: string | undefined,
    time: Date,
    { author, comment }: WriteNote,
  ): Uint8Array {
    return encode({ type, ...(value === undefined ? {} : this.#content(key, value)), time, author, comment });
  }

  /** Decodes the value of `key`, which the result calls `name`. A value that another tool wrote is its whole text, without times. */
  decodeValue(key: string, kv: KeyValue, name = key): ConfigValue {
    const record = jsonOf(kv.value);
    if (!isValueRecord(record)) return foreignValue(name, kv);
    const { createTime, updateTime, author, comment, metadata } = record;
    return this.#withValue(key, record, {
      key: name,
      version: kv.modRevision,
      createTime: new Date(createTime),
      updateTime: new Date(updateTime),
      author,
      comment,
      metadata: metadata ?? {},
    });
  }

  /** Whether a write over this stored value would put clear text in the place of an encrypted one. */
  wouldExpose(kv: KeyValue): boolean {
    if (this.#cipher !== undefined) return false;
    const record = jsonOf(kv.value);
    return isValueRecord(record) && record.sealed !== undefined;
  }

  /** The creation time of a key, which can be read without decrypting the value. */
  createTimeOf(kv: KeyValue): Date {
    const record = jsonOf(kv.value);
    return new Date(isValueRecord(record) ? record.createTime : 0);
  }

  /** @throws {ValidationError} when the record is not a version. */
  decodeVersion(key: string, kv: KeyValue, name = key): ConfigVersion {
    const record = jsonOf(kv.value);
    if (!isVersionRecord(record)) {
      throw new ValidationError(
        `the history of ${JSON.stringify(key)} holds a record that is not a version: ${Buffer.from(kv.key)}`,
      );
    }
    const { type, time, author, comment } = record;
    const rest = { key: name, version: kv.modRevision, type, createTime: new Date(time), author, comment };
    return type === 'delete' ? { ...rest, value: undefined } : this.#withValue(key, record, rest);
  }

  #withValue<Rest extends { readonly key: string }>(key: string, content: RecordContent, rest: Rest) {
    try {
      return Object.assign({ key: rest.key, value: this.#valueOf(key, content) }, rest);
    } catch (error) {
      if (!(error instanceof ValidationError)) throw error;
      return withUnreadable(rest, 'value', error);
    }
  }

  #content(key: string, value: string): RecordContent {
    if (this.#cipher !== undefined) return { sealed: this.#cipher.seal(key, value) };
    // JSON takes up to six characters for one.
    const isLong = value.length * 6 > mostPlainBytes && Buffer.byteLength(JSON.stringify(value)) > mostPlainBytes;
    return isLong ? { packed: Buffer.from(value).toString('base64') } : { value };
  }

  #valueOf(key: string, { value, packed, sealed }: RecordContent): string {
    if (packed !== undefined) return Buffer.from(packed, 'base64').toString('utf8');
    if (sealed === undefined) return value ?? '';
    if (this.#cipher === undefined) {
      throw new ValidationError(`configuration ${JSON.stringify(key)} is encrypted, and no key was given`);
    }
    return this.#cipher.open(key, sealed);
  }
}

function foreignValue(key: string, kv: KeyValue): ConfigValue {
  return {
    key,
    value: Buffer.from(kv.value).toString('utf8'),
    version: kv.modRevision,
    createTime: new Date(0),
    updateTime: new Date(0),
    author: undefined,
    comment: undefined,
    metadata: {},
  };
}

function encode(record: object): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(record));
}

function jsonOf(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(bytes).toString('utf8'));
  } catch {
    return undefined;
  }
}
