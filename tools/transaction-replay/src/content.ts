import { dataKey, dataRange, type Engine, storedFamilies, userKey } from '@flotilla/engine';
import { withoutVersion } from '@flotilla/region';
import { clusterKeyOf, userKeyOf, versionKeyOf, versionOf } from '@flotilla/transaction';
import {
  decodeHead,
  decodeLock,
  decodeWrite,
  encodeLock,
  encodeNewest,
  encodeWrite,
  type Lock,
  type LockKind,
  type Write,
  type WriteKind,
} from '@flotilla/transaction/store';
import { formatBytes, formatTimestamp, NotationError, parseBytes, parseTimestamp } from './notation.ts';

const noKey = new Uint8Array(0);

/** Puts the records that the lines tell of into an empty engine. */
export async function loadContent(engine: Engine, lines: readonly string[]): Promise<void> {
  const batch = engine.batch();
  const writes = new Map<string, { readonly commit: bigint; readonly write: Write }[]>();
  for (const line of lines) {
    const [family, keyText = '', ...words] = line.split(' ');
    const key = clusterKeyOf(parseBytes(keyText));
    if (family === 'default') {
      batch.put(dataKey(family, versionKeyOf(key, at(words[0]))), parseBytes(words[1] ?? ''));
    } else if (family === 'lock') {
      batch.put(dataKey(family, key), encodeLock(parseLock(words)));
      // A locked key has its pointer, whether or not it was written.
      writes.set(keyText, writes.get(keyText) ?? []);
    } else if (family === 'write') {
      writes.set(keyText, [...(writes.get(keyText) ?? []), parseWrite(words)]);
    } else {
      throw new NotationError(`not a record: ${line}`);
    }
  }
  for (const [keyText, ofKey] of writes) {
    const key = clusterKeyOf(parseBytes(keyText));
    let previous = 0n;
    let rollback = 0n;
    for (const { commit, write } of ofKey.sort((a, b) => (a.commit < b.commit ? -1 : 1))) {
      const isRollback = write.kind === 'rollback';
      batch.put(
        dataKey('write', versionKeyOf(key, commit)),
        encodeWrite({ ...write, previous: isRollback ? 0n : previous }),
      );
      if (isRollback || write.hidesRollback) rollback = commit;
      if (!isRollback) previous = commit;
    }
    batch.put(dataKey('write', key), encodeNewest({ commit: previous, rollback }));
  }
  await engine.write(batch, { sync: false });
}

/** All records of an engine as sorted lines; a value that lives inside another record as one of its own. */
export async function printContent(engine: Engine): Promise<string[]> {
  const lines: string[] = [];
  for (const family of storedFamilies) {
    for (const pair of await engine.scan(dataRange(family, noKey, noKey))) {
      const key = userKey(family, pair.key);
      const name = formatBytes(userKeyOf(key) ?? key);
      const isUnversioned = withoutVersion(key).length === key.length;
      const head = family === 'write' && isUnversioned ? decodeHead(pair.value) : undefined;
      if (head?.write !== undefined) lines.push(...printWrite(name, head.commit, decodeWrite(head.write)));
      // What is newest of a key, and up to where versions are collected, tell nothing that the other records do not.
      if (family !== 'lock' && isUnversioned) continue;
      if (family === 'default')
        lines.push(`default ${name} @${formatTimestamp(versionOf(key))} ${formatBytes(pair.value)}`);
      else if (family === 'lock') lines.push(...printLock(name, decodeLock(pair.value)));
      else lines.push(...printWrite(name, versionOf(key), decodeWrite(pair.value)));
    }
  }
  return lines.sort();
}

/** The lines of a case as `printContent` has them. */
export function normaliseContent(lines: readonly string[]): string[] {
  const timestamps = (line: string) =>
    line.replace(/@(\d+:\d+|\d+|max)/g, (_, text: string) => `@${formatTimestamp(parseTimestamp(text))}`);
  const keys = (line: string) => {
    const [family = '', key = '', ...words] = line.split(' ');
    const last = family === 'default' ? [words[0], formatBytes(parseBytes(words[1] ?? ''))] : words.map(normaliseWord);
    return [family, formatBytes(parseBytes(key)), ...last].join(' ');
  };
  return lines.map((line) => keys(timestamps(line))).sort();
}

/** The keys that a lock names have one form, too. */
function normaliseWord(word: string): string {
  const [name = '', tokens] = word.split('=');
  if (tokens === undefined || (name !== 'primary' && name !== 'async')) return word;
  const keys = tokens.split(',').map((token) => formatBytes(parseBytes(token)));
  return `${name}=${keys.join(',')}`;
}

function at(word: string | undefined): bigint {
  if (word?.startsWith('@') !== true) throw new NotationError(`not @ and a timestamp: ${word}`);
  return parseTimestamp(word.slice(1));
}

function parseLock([kind, start, ...words]: readonly string[]): Lock {
  const fields = new Map(words.map((word) => word.split('=') as [string, string | undefined]));
  const secondaries = fields.get('async');
  return {
    kind: kind as LockKind,
    start: at(start),
    primary: parseBytes(fields.get('primary') ?? ''),
    ttl: Number(fields.get('ttl')),
    forUpdate: at(fields.get('forUpdate') ?? '@0'),
    min: at(fields.get('min') ?? '@0'),
    secondaries: fields.has('async') ? (secondaries?.split(',').map(parseBytes) ?? []) : undefined,
    value: undefined,
  };
}

function printLock(key: string, lock: Lock): string[] {
  const { forUpdate, kind, min, primary, secondaries, start, ttl, value } = lock;
  const words = [`lock ${key} ${kind} @${formatTimestamp(start)} primary=${formatBytes(primary)} ttl=${ttl}`];
  if (forUpdate !== 0n) words.push(`forUpdate=@${formatTimestamp(forUpdate)}`);
  if (min !== 0n) words.push(`min=@${formatTimestamp(min)}`);
  if (secondaries?.length === 0) words.push('async');
  else if (secondaries !== undefined) words.push(`async=${secondaries.map(formatBytes).join(',')}`);
  return [words.join(' '), ...printValue(key, start, value)];
}

function parseWrite([commit, kind, start, flag]: readonly string[]): { commit: bigint; write: Write } {
  const hidesRollback = flag === '+rollback';
  const write = { kind: kind as WriteKind, start: at(start), hidesRollback, previous: 0n, value: undefined };
  return { commit: at(commit), write };
}

function printWrite(key: string, commit: bigint, { hidesRollback, kind, start, value }: Write): string[] {
  const flag = hidesRollback ? ' +rollback' : '';
  const line = `write ${key} @${formatTimestamp(commit)} ${kind} @${formatTimestamp(start)}${flag}`;
  return [line, ...printValue(key, start, value)];
}

function printValue(key: string, start: bigint, value: Uint8Array | undefined): string[] {
  return value === undefined ? [] : [`default ${key} @${formatTimestamp(start)} ${formatBytes(value)}`];
}
