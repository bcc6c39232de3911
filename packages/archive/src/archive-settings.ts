import { isAbsolute, relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { BackupError } from './backup-error.ts';

/** Where an archive lies, and how it is kept. Paths are absolute. */
export interface ArchiveSettings {
  /** The `url` of an `ArchivePlace`. */
  readonly url: string;
  /** Every moment that is at most this old can be restored. Without it the archive keeps its stored value. */
  readonly keepMs?: number | undefined;
  readonly keyFile?: string | undefined;
  /** The least time between two uploads of changes; `defaultIntervalMs` unless given. */
  readonly intervalMs?: number | undefined;
  /** Whether the writer shows a successor that it is still there, also while the database is idle. */
  readonly answersKnocks?: boolean | undefined;
}

/** Where an archive lies. `url` is the one way to write the place, and is shown to users. */
export type ArchivePlace =
  | { readonly type: 'directory'; readonly url: string }
  | { readonly type: 's3'; readonly url: string; readonly bucket: string; readonly prefix: string };

/** The variables of a process, of which the home directory and those that begin with `AWS_` are read. */
export type Environment = Readonly<Record<string, string | undefined>>;

/** Seven days, for a new archive. */
export const defaultKeepMs: number = 7 * 86_400_000;

/** A second. */
export const defaultIntervalMs = 1_000;

const minKeepMs = 1_000;
/** After a crash, the changes of one interval are read again, so they have to be younger than the default lifetime of old versions. */
const intervalRangeMs = { min: 100, max: 300_000 };
/** S3 takes keys of 1,024 bytes, and the names of the files need some of them. */
const maxPrefixBytes = 900;
/** S3's rule. A bucket's name may become a part of a host's name, so nothing else may pass. */
const bucketName = /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/;
const scheme = /^([a-z][a-z0-9+.-]*):\/\//i;
const controlCharacter = /\p{Cc}/u;

/** Whether a text names something other than a path. */
export function isUrl(text: string): boolean {
  return scheme.test(text);
}

/** Reads `s3://bucket/prefix`, a `file:` URL or a path. @throws {BackupError} `invalidSetting`, which does not repeat a URL that may hold a secret. */
export function placeOf(text: string): ArchivePlace {
  if (text === '') throw invalid('the name of the archive is empty; give a directory, or s3://bucket/prefix');
  if (controlCharacter.test(text)) throw invalid('the name of the archive has a control character');
  const kind = scheme.exec(text)?.[1]?.toLowerCase();
  if (kind === 's3') return bucketPlaceOf(text.slice('s3://'.length));
  if (kind === 'file') return { type: 'directory', url: resolve(pathOfUrl(text)) };
  if (kind !== undefined) {
    throw invalid(
      `an archive is a directory or s3://bucket/prefix, and ${kind}:// is neither; AWS_ENDPOINT_URL names another S3 server`,
    );
  }
  if (/^s3:/i.test(text)) throw invalid('an archive in S3 is written as s3://bucket/prefix, with two slashes');
  return { type: 'directory', url: resolve(text) };
}

/**
 * Checks settings, and makes their paths absolute. `dataDirectory` is that of the database.
 *
 * @throws {BackupError} `invalidSetting`.
 */
export function checkedSettings(given: ArchiveSettings, dataDirectory?: string): ArchiveSettings {
  const { answersKnocks = false, intervalMs, keepMs, keyFile } = given;
  const { type, url } = placeOf(given.url);
  if (!isAbsentOrWithin(keepMs, minKeepMs, Number.MAX_SAFE_INTEGER))
    throw invalid('an archive is kept for at least a second');
  if (!isAbsentOrWithin(intervalMs, intervalRangeMs.min, intervalRangeMs.max))
    throw invalid('the interval of an archive is from 100ms to 5m');
  if (keyFile === '' || controlCharacter.test(keyFile ?? '')) throw invalid('the key file needs a path');
  if (type === 'directory' && dataDirectory !== undefined && isWithin(url, resolve(dataDirectory))) {
    throw invalid(`the archive ${url} lies in the directory of the database, and would be lost together with it`);
  }
  return { url, keepMs, keyFile: keyFile === undefined ? undefined : resolve(keyFile), intervalMs, answersKnocks };
}

/** As `checkedSettings`, for settings from another process, whose working directory is not known. */
export function checkedRemoteSettings(given: ArchiveSettings, dataDirectory?: string): ArchiveSettings {
  const settings = checkedSettings(given, dataDirectory);
  const paths = [isUrl(given.url) ? undefined : given.url, given.keyFile];
  if (paths.some((path) => path !== undefined && !isAbsolute(path)))
    throw invalid('a path for the nodes must be absolute');
  return settings;
}

function isAbsentOrWithin(ms: number | undefined, min: number, max: number): boolean {
  return ms === undefined || (Number.isSafeInteger(ms) && ms >= min && ms <= max);
}

function bucketPlaceOf(rest: string): ArchivePlace {
  const [bucket = '', ...steps] = rest.replace(/\/+$/, '').split('/');
  if (/[@:]/.test(bucket)) {
    throw invalid(
      'the URL of an archive takes neither credentials nor a host; set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_ENDPOINT_URL',
    );
  }
  if (/[?#]/.test(rest)) throw invalid('the URL of an archive takes no query; the AWS_* variables hold the settings');
  if (!bucketName.test(bucket) || bucket.includes('..')) {
    throw invalid('the name of a bucket has 3 to 63 lowercase letters, digits, dots and hyphens');
  }
  if (steps.some((step) => step === '' || step === '.' || step === '..')) {
    throw invalid('the prefix of an archive has no empty part between two slashes, and no part . or ..');
  }
  const prefix = steps.map((step) => `${step}/`).join('');
  if (Buffer.byteLength(prefix) > maxPrefixBytes || Buffer.from(prefix).toString() !== prefix) {
    throw invalid(`the prefix of an archive is a text of at most ${maxPrefixBytes} bytes`);
  }
  return { type: 's3', url: ['s3:/', bucket, ...steps].join('/'), bucket, prefix };
}

function pathOfUrl(text: string): string {
  try {
    return fileURLToPath(text);
  } catch {
    throw invalid('a file: URL names a path on this machine, as in file:///backups/shop');
  }
}

function isWithin(path: string, directory: string): boolean {
  const relativePath = relative(directory, path);
  return relativePath !== '..' && !relativePath.startsWith(`..${sep}`) && !isAbsolute(relativePath);
}

function invalid(message: string): BackupError {
  return new BackupError('invalidSetting', message);
}
