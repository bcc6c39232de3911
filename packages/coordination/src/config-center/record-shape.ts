// The stored records of the configuration centre are JSON in UTF-8, so that people can read them with other tools. They are checked
// without zod, which every program that imports coordination would otherwise have to load.
//
// Times are ISO 8601 in UTC. No record holds its version: that is the revision it was written at, which the backend keeps, and which a
// value shares with its version.

/** The three ways to hold a value, of which a record uses at most one. */
export interface RecordContent {
  readonly value?: string;
  /** The bytes, in base64, of a large value that JSON would make larger still. */
  readonly packed?: string;
  /** An encrypted value. */
  readonly sealed?: { readonly keyId: string; readonly iv: string; readonly data: string };
}

interface NotedContent extends RecordContent {
  readonly author?: string;
  readonly comment?: string;
}

interface ValueRecord extends NotedContent {
  readonly createTime: string;
  readonly updateTime: string;
  readonly metadata?: Record<string, string>;
}

interface VersionRecord extends NotedContent {
  readonly type: 'create' | 'update' | 'delete';
  readonly time: string;
}

/** Whether parsed JSON is the record of a key's present value. */
export function isValueRecord(json: unknown): json is ValueRecord {
  if (!isObject(json)) return false;
  const { createTime, metadata = {}, updateTime } = json;
  const hasMetadata = isObject(metadata) && Object.values(metadata).every(isText);
  return hasMetadata && isTime(createTime) && isTime(updateTime) && hasContents(json, 1);
}

/** Whether parsed JSON is a record of a key's history. */
export function isVersionRecord(json: unknown): json is VersionRecord {
  if (!isObject(json)) return false;
  const { time, type } = json;
  const isWrite = type === 'create' || type === 'update';
  return (isWrite || type === 'delete') && isTime(time) && hasContents(json, isWrite ? 1 : 0);
}

function hasContents({ author, comment, packed, sealed, value }: Record<string, unknown>, count: number): boolean {
  return (
    [value, packed, sealed].filter((field) => field !== undefined).length === count &&
    [author, comment, value].every((field) => field === undefined || isText(field)) &&
    (packed === undefined || isBase64(packed)) &&
    (sealed === undefined || (isObject(sealed) && ['keyId', 'iv', 'data'].every((name) => isText(sealed[name]))))
  );
}

function isObject(json: unknown): json is Record<string, unknown> {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

function isText(json: unknown): json is string {
  return typeof json === 'string';
}

function isBase64(json: unknown): boolean {
  return isText(json) && json.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(json);
}

function isTime(json: unknown): boolean {
  if (!isText(json) || !/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/.test(json)) return false;
  // `Date` takes the 30th of February for a day in March.
  return new Date(json).getUTCDate() === Number(json.slice(8, 10));
}
