import { kvrpcpb } from '@flotilla/protocol';
import { formatBytes, formatTimestamp, NotationError, parseBytes, parseTimestamp } from './notation.ts';

/** Any value of a case's JSON. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [name: string]: Json };

/** Fields that hold bytes, in requests and answers; all other texts are timestamps. */
const byteFields = new Set([
  'key',
  'keys',
  'value',
  'values',
  'primary',
  'primaryKey',
  'primaryLock',
  'secondaries',
  'startKey',
  'endKey',
]);
const timestampFields = new Set([
  'callerStartTs',
  'commitTs',
  'commitVersion',
  'conflictTs',
  'currentTs',
  'forUpdateTs',
  'lockTs',
  'lockVersion',
  'maxCommitTs',
  'minCommitTs',
  'onePcCommitTs',
  'passLocks',
  'safePoint',
  'startTs',
  'startVersion',
  'version',
]);
const operations: Readonly<Record<string, kvrpcpb.Op>> = {
  put: kvrpcpb.Op.Put,
  del: kvrpcpb.Op.Del,
  lock: kvrpcpb.Op.Lock,
};
const actions: Readonly<Record<number, string>> = {
  [kvrpcpb.Action.TTLExpireRollback]: 'ttlExpireRollback',
  [kvrpcpb.Action.LockNotExistRollback]: 'lockNotExistRollback',
  [kvrpcpb.Action.MinCommitTsPushed]: 'minCommitTsPushed',
};

/** A request's fields as its message has them; what a case leaves out is for the message's defaults. */
export function toMessage(name: string, value: Json): unknown {
  if (Array.isArray(value)) return value.map((one) => toMessage(name, one as Json));
  if (name === 'mutations') return kvrpcpb.Mutation.create(fieldsOf(value) as Partial<kvrpcpb.Mutation>);
  if (name === 'op') return operations[String(value)];
  if (byteFields.has(name)) return parseBytes(String(value));
  if (timestampFields.has(name)) return parseTimestamp(value as string | number);
  return value;
}

/** All fields of a request but its type. */
export function fieldsOf(request: Json): Record<string, unknown> {
  const entries = Object.entries(request as Record<string, Json>).filter(([name]) => name !== 'type');
  return Object.fromEntries(entries.map(([name, value]) => [name, toMessage(name, value)]));
}

/** An answer of the store without what is zero or empty, in the form that `normaliseAnswer` gives what is expected. */
export function printAnswer(name: string, value: unknown): Json | undefined {
  if (value instanceof Uint8Array) return value.length === 0 ? undefined : formatBytes(value);
  if (typeof value === 'bigint') return value === 0n ? undefined : formatTimestamp(value);
  if (name === 'action') return actions[value as number];
  if (name === 'retryable' || name === 'abort') return value === '' ? undefined : true;
  if (name === 'values') return (value as kvrpcpb.OptionalValue[]).map(printOptional);
  if (Array.isArray(value)) {
    return value.length === 0 ? undefined : value.map((one) => printAnswer(name, one) ?? {});
  }
  if (typeof value !== 'object' || value === null) return value ? (value as Json) : undefined;
  const fields = Object.entries(value).flatMap(([field, one]) => {
    const printed = printAnswer(field, one);
    return printed === undefined || isEmptyList(printed) ? [] : [[field, printed] as const];
  });
  return Object.fromEntries(fields);
}

/** The expected answer of a case, in the form of `printAnswer`. */
export function normaliseAnswer(name: string, value: Json): Json | undefined {
  if (value === null || value === false || value === 0) return name === 'values' ? value : undefined;
  if (Array.isArray(value)) {
    if (name === 'values') return value.map((one) => (one === null ? null : formatBytes(parseBytes(String(one)))));
    return value.length === 0 ? undefined : value.map((one) => normaliseAnswer(name, one as Json) ?? {});
  }
  if (typeof value === 'object') {
    const fields = Object.entries(value).flatMap(([field, one]) => {
      const normal = normaliseAnswer(field, one);
      return normal === undefined ? [] : [[field, normal] as const];
    });
    return Object.fromEntries(fields);
  }
  if (byteFields.has(name)) {
    const bytes = parseBytes(String(value));
    return bytes.length === 0 ? undefined : formatBytes(bytes);
  }
  if (timestampFields.has(name)) return formatTimestamp(parseTimestamp(value as string | number));
  if (typeof value === 'string' && name !== 'action') throw new NotationError(`unknown field ${name}`);
  return value;
}

function printOptional({ isFound, value }: kvrpcpb.OptionalValue): Json {
  return isFound ? formatBytes(value) : null;
}

function isEmptyList(value: Json): boolean {
  return Array.isArray(value) && value.length === 0;
}
