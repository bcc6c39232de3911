import {
  collectionPrefix,
  entriesPrefix,
  indexCatalogKey,
  indexJobKey,
  indexRowsPrefix,
  prefixEnd,
  reservedStart,
} from '@flotilla/region';
import type { Random } from '@flotilla/runtime';
import { encodeTuple, queueCollectionPrefix } from '@flotilla/transaction';
import { oneOf } from '../draws.ts';
import { weighted } from './draws.ts';
import { secretFields } from './secrets.ts';

/** A stored key with its value, and for an entry the schema version that the write claims to keep. */
export interface ForgedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly indexGeneration?: bigint;
}

/** What a field has in the place of its value now and then. */
const nonsense = [undefined, null, -1, 0.5, 1e308, '', '007', 'x', '9'.repeat(20), [], [null], {}, { length: 'x' }];
const nonsenseChance = 0.015;
const everyKind = {
  fields: [{ each: true, ignoreCase: true, nulls: true, descending: true }],
  where: [{ path: 'gone', type: 'null', text: 'null' }],
};

/**
 * Makes the records that a grant on one collection lets a user write, and that nodes read: the catalog, the schema change, rows, entries
 * with indexed fields, and the records of a queue. Most fields are plausible, so that a node acts on most records.
 */
export class ForgedRecords {
  readonly #random: Random;
  readonly #collection: string;
  /** The schema version of the last catalog, and the id of its first index. */
  #version = 0n;

  constructor(random: Random, collection: string) {
    this.#random = random;
    this.#collection = collection;
  }

  /** Records to be written in their order. `now` is a new timestamp. */
  draw(now: bigint): ForgedRecord[] {
    const isQueue = this.#collection.startsWith(queueCollectionPrefix);
    return weighted<ForgedRecord[]>(this.#random, [
      [4, () => this.build(now)],
      [1, () => [this.#schemaChange()]],
      [2, () => [this.#row(), this.#row()]],
      [2, () => [this.#entry(), this.#entry()]],
      [isQueue ? 6 : 0, () => [this.#queueRecord(now)]],
    ]);
  }

  /** The two records of a schema change. */
  build(now: bigint): ForgedRecord[] {
    return [this.#catalog(now), this.#schemaChange()];
  }

  #catalog(now: bigint): ForgedRecord {
    const random = this.#random;
    this.#version = oneOf(random, [now, now, now, now, 1n, 2n ** 63n]);
    const indexes = Array.from({ length: oneOf(random, [0, 1, 1, 1, 1, 2]) }, (_, at) =>
      this.#blurred({
        id: `${this.#version + BigInt(at)}`,
        name: `index ${at}`,
        on: [oneOf(random, secretFields)],
        unique: random.fraction() < 0.4,
        isReady: random.fraction() < 0.1,
        keys: oneOf(random, ['text', 'bytes', 'tuple']),
      }),
    ).map((index) => (now % 3n === 0n ? { standsFor: { ...index, kind: everyKind } } : index));
    const dropped = oneOf(random, [[], [], [], ['0'], [`${now - 1n}`, '5']]);
    const failures = oneOf(random, [[], [this.#blurred({ id: '1', message: 'no', keys: ['', this.#cursor()] })]]);
    const catalog = this.#blurred({ generation: `${this.#version}`, indexes, dropped, failures });
    return { key: indexCatalogKey(this.#collection), value: this.#stored({ format: 2, ...catalog }) };
  }

  #schemaChange(): ForgedRecord {
    const version = `${this.#version}`;
    const filling = this.#blurred({
      id: version,
      after: this.#cursor(),
      entries: oneOf(this.#random, [0, 2 ** 53 - 1]),
    });
    const change = this.#blurred({
      runner: oneOf(this.#random, [0, 0, 0, 7]),
      fenced: oneOf(this.#random, [version, version, '0']),
      filling,
    });
    return { key: indexJobKey(this.#collection), value: this.#stored(change) };
  }

  #cursor(): string {
    const own = collectionPrefix(this.#collection);
    const places = [own, prefixEnd(own), entriesPrefix, entriesPrefix, reservedStart, collectionPrefix('accounts')];
    return Buffer.from(oneOf(this.#random, places)).toString('base64');
  }

  /** The row that a unique index wants for an entry of `#entry`, with any owner. */
  #row(): ForgedRecord {
    const id = Buffer.alloc(8);
    id.writeBigUInt64BE(this.#version);
    const field = encodeTuple('field', [this.#random.integer(0, 4)]);
    const owner = oneOf(this.#random, ['', 'entry 0', 'entry 1', 'large', 'k'.repeat(9_000)]);
    return { key: Buffer.concat([indexRowsPrefix(this.#collection), id, field]), value: Buffer.from(`\0${owner}`) };
  }

  #entry(): ForgedRecord {
    const field = () => (this.#random.fraction() < 0.05 ? 'x'.repeat(9_000) : this.#random.integer(0, 4));
    const fields = Object.fromEntries(secretFields.map((name) => [name, field()]));
    return this.#ownEntry(`entry ${this.#random.integer(0, 4)}`, this.#blurred(fields));
  }

  #queueRecord(now: bigint): ForgedRecord {
    const any = () => oneOf<unknown>(this.#random, [1, 1, ...nonsense]);
    return weighted(this.#random, [
      [2, () => this.#ownEntry('count/sum', { queued: any(), failed: any(), spans: { '0+1e300': any() } })],
      [1, () => this.#ownEntry('lease/worker', { untilMs: any(), jobs: any() })],
      [1, () => this.#ownEntry(`due/${oneOf(this.#random, ['', 'x', `0${now.toString(16)}-00000`])}`, any())],
    ]);
  }

  #ownEntry(key: string, json: unknown): ForgedRecord {
    const stored = Buffer.concat([collectionPrefix(this.#collection), Buffer.from(key)]);
    return { key: stored, value: this.#stored(json), indexGeneration: this.#version };
  }

  #blurred(fields: object): object {
    const blur = (value: unknown) => (this.#random.fraction() < nonsenseChance ? oneOf(this.#random, nonsense) : value);
    return Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, blur(value)]));
  }

  /** Now and then the value is cut short, or lives only for some time. */
  #stored(json: unknown): Uint8Array {
    const content = Buffer.from(JSON.stringify(json) ?? '');
    const timeToLive = Buffer.alloc(9, 2);
    timeToLive.writeDoubleBE(1_500, 1);
    return weighted(this.#random, [
      [30, () => Buffer.concat([Buffer.of(0), content])],
      [1, () => Buffer.concat([Buffer.of(0), content.subarray(0, -1)])],
      [1, () => Buffer.concat([timeToLive, content])],
    ]);
  }
}
