import { collectionPrefix, indexJobKey, indexJobsPrefix } from '@flotilla/region';
import { expect, test } from 'vitest';
import { contentOf, storedValue } from '../src/entry-value.ts';
import {
  catalogLimits,
  collectionOfSchemaChange,
  decodeCatalog,
  decodeSchemaChange,
  emptyCatalog,
  encodeCatalog,
  encodeSchemaChange,
  type IndexCatalog,
} from '../src/indexes/index-catalog.ts';
import { markedVersion } from '../src/indexes/rows-format.ts';

const index = { id: '7', name: 'email', on: ['email'], unique: true, isReady: false, keys: 'text' } as const;
const catalog: IndexCatalog = { generation: '7', indexes: [index], dropped: ['3'], failures: [] };
const field = { each: true, ignoreCase: true, nulls: false, descending: false };
const kind = { fields: [field], where: [{ path: 'gone', type: 'null', text: 'null' }] } as const;
const stored = (json: unknown) => storedValue(JSON.stringify(json), undefined);
const ids = (length: number) => Array.from({ length }, (_, at) => `${at + 10}`);
const cursorIn = (name: string) => Buffer.concat([collectionPrefix(name), Buffer.from('k')]).toString('base64');

test('a catalog that breaks a rule lists no index', () => {
  const flaws = [
    { generation: '07' },
    { generation: '1' },
    { schemaVersion: '1' },
    { generation: '9'.repeat(20) },
    { dropped: ['7'] },
    { dropped: [3] },
    { dropped: ids(catalogLimits.ids) },
    { indexes: ids(catalogLimits.indexes + 1).map((id) => ({ ...index, id })) },
    { indexes: [null] },
    { indexes: [{ ...index, on: [] }] },
    { indexes: [{ ...index, on: ids(catalogLimits.fields + 1) }] },
    { indexes: [{ ...index, name: {} }] },
    { indexes: [{ ...index, keys: 'other' }] },
    { indexes: [{ ...index, isReady: 1 }] },
    { schemaVersion: 7 },
    { indexes: [{ ...index, standsFor: 7 }] },
    { indexes: [{ ...index, arrayFields: [1] }] },
    { indexes: [{ ...index, kind: { ...kind, fields: [] } }] },
    { indexes: [{ ...index, kind: { ...kind, fields: [{ ...field, nulls: 1 }] } }] },
    { indexes: [{ ...index, on: ['a', 'b'], kind: { ...kind, fields: [field, field] } }] },
    { indexes: [{ ...index, kind: { ...kind, where: Array(catalogLimits.conditions + 1).fill(kind.where[0]) } }] },
    ...['null', 'number', 'bigint', 'boolean', 'bytes', 'date', 'other'].map((type) => ({
      indexes: [{ ...index, kind: { ...kind, where: [{ path: 'a', type, text: 'NaN' }] } }],
    })),
  ];
  expect(decodeCatalog(stored(catalog))).toEqual(catalog);
  for (const flaw of flaws) expect(decodeCatalog(stored({ ...catalog, ...flaw }))).toBe(emptyCatalog);
  expect(decodeCatalog(storedValue(JSON.stringify(catalog), 1e15))).toBe(emptyCatalog);
});

test('unknown fields and bad failures are left out of a catalog, and its indexes stay', () => {
  expect(decodeCatalog(stored({ ...catalog, ballast: 'x', failures: [null] }))).toEqual(catalog);
});

test('the stand-ins of the formats 2 and 3 are read as their indexes', () => {
  const [byTag, current] = [
    { ...index, id: '8', name: 'byTag', kind },
    { ...index, id: `${markedVersion(9n, 4)}` },
  ];
  const indexes = [
    { id: '0', standsFor: byTag },
    { id: current.id, isReady: true, current },
  ];
  const found = decodeCatalog(stored({ ...catalog, generation: '1', schemaVersion: '9', indexes }));
  expect(found).toEqual({ ...catalog, generation: '9', indexes: [byTag, current] });
});

test('an index with rows 5 has another name for release 0.9 while it is built, and once a row differs', () => {
  const namesOf = (more: object) => {
    const one = { ...catalog, indexes: [{ ...index, id: `${markedVersion(7n, 5)}`, kind, ...more }] };
    expect(decodeCatalog(encodeCatalog(one))).toEqual(one);
    return JSON.parse(Buffer.from(contentOf(encodeCatalog(one))).toString()).indexes[0].name;
  };
  expect([{}, { isReady: true }, { isReady: true, differsFromFormer: true }].map(namesOf)).toEqual([
    'email (being built by release 0.10)',
    'email',
    'email (needs release 0.10)',
  ]);
});

test('the largest catalog within the limits is read back', () => {
  const escaped = (length: number) => '\0'.repeat(length);
  const on = Array<string>(catalogLimits.fields).fill(escaped(catalogLimits.pathLength));
  const key = 'A'.repeat(16 * 1024);
  const failure = { id: '1', message: escaped(catalogLimits.messageLength), keys: [key, key] } as const;
  const all = ids(catalogLimits.ids).map((id) => id.padStart(19, '9'));
  const name = escaped(catalogLimits.nameLength);
  const condition = { path: on[0] as string, type: 'string', text: escaped(catalogLimits.conditionLength) } as const;
  const fields = on.map(() => ({ each: false, ignoreCase: false, nulls: false, descending: false }));
  const more = {
    kind: { fields, where: Array(catalogLimits.conditions).fill(condition) },
    arrayFields: [...Array(catalogLimits.fields + catalogLimits.conditions).keys()],
  };
  const largest = {
    generation: '7',
    indexes: all.slice(0, catalogLimits.indexes).map((id) => ({ ...index, ...more, id, name, on })),
    dropped: ids(catalogLimits.ids - catalogLimits.indexes).map((id) => `1${id.padStart(18, '0')}`),
    failures: Array(catalogLimits.failures).fill(failure),
  };
  expect(decodeCatalog(encodeCatalog(largest)).indexes).toHaveLength(catalogLimits.indexes);
});

test('a schema change is stored as release 0.4 has it, with the whole key as its cursor', () => {
  const json = { runner: 5, fenced: '7', filling: { id: '7', after: cursorIn('shop'), entries: 512 } };
  const change = decodeSchemaChange('shop', stored(json));
  const backfill = { indexId: '7', after: Buffer.from('k'), entries: 512 };
  expect(change).toEqual({ runner: 5, enforcedVersion: '7', backfill });
  expect(JSON.parse(Buffer.from(contentOf(encodeSchemaChange('shop', change))).toString())).toEqual(json);
});

test('a backfill begins anew if its cursor lies outside the collection, or its record breaks a rule', () => {
  const filling = { id: '7', after: cursorIn('shop'), entries: 1 };
  const flaws = [{ after: cursorIn('accounts') }, { after: cursorIn('shopping') }, { after: 7 }, { entries: '1' }];
  for (const flaw of flaws) {
    const value = stored({ runner: 5, fenced: '7', filling: { ...filling, ...flaw } });
    expect(decodeSchemaChange('shop', value).backfill).toBeUndefined();
  }
});

test('the key of a schema change counts only with a name that a collection can have', () => {
  expect(collectionOfSchemaChange(indexJobKey('😀'.repeat(128)))).toBe('😀'.repeat(128));
  const keys = [indexJobKey(''), indexJobKey('x'.repeat(129)), Buffer.concat([indexJobsPrefix, Buffer.of(0xff)])];
  for (const key of keys) expect(collectionOfSchemaChange(key)).toBeUndefined();
});
