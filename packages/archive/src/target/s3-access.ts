// How a bucket is reached, from the standard variables alone. No file is read, and no metadata address is asked.
import type { Environment } from '../archive-settings.ts';
import { BackupError } from '../backup-error.ts';

/** The address of a bucket, without a slash at its end, and the region that requests are signed for. */
export interface BucketAddress {
  readonly base: string;
  readonly region: string;
}

/** What requests are signed with. */
export interface Credentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
}

/** Anything else cannot stand in a header, and the error about that would repeat the secret. */
const printable = /^[\x21-\x7e]+$/;

/** @throws {BackupError} `invalidSetting`. */
export function addressOf(bucket: string, environment: Environment): BucketAddress {
  const region = environment['AWS_REGION'] || environment['AWS_DEFAULT_REGION'] || 'us-east-1';
  if (!/^[\w-]{1,64}$/.test(region)) throw invalid('AWS_REGION must be the name of a region, such as eu-west-1');
  const endpoint = environment['AWS_ENDPOINT_URL_S3'] || environment['AWS_ENDPOINT_URL'];
  if (endpoint) return { base: `${checkedEndpoint(endpoint)}/${bucket}`, region };
  if (bucket.endsWith('--x-s3')) {
    throw invalid('an archive needs a general purpose bucket, since a directory bucket lists its files in no order');
  }
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
  // The server's certificate covers no name with further dots.
  return { base: bucket.includes('.') ? `https://${host}/${bucket}` : `https://${bucket}.${host}`, region };
}

/** @throws {BackupError} `invalidSetting`. */
export function credentialsOf(environment: Environment): Credentials {
  const accessKeyId = environment['AWS_ACCESS_KEY_ID']?.trim();
  const secretAccessKey = environment['AWS_SECRET_ACCESS_KEY']?.trim();
  const sessionToken = environment['AWS_SESSION_TOKEN']?.trim();
  if (!accessKeyId || !secretAccessKey) {
    throw invalid('an archive in S3 needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY');
  }
  if (!printable.test(accessKeyId) || (sessionToken && !printable.test(sessionToken))) {
    throw invalid('AWS_ACCESS_KEY_ID or AWS_SESSION_TOKEN has a space, or a character that is not ASCII');
  }
  return { accessKeyId, secretAccessKey, ...(sessionToken && { sessionToken }) };
}

function checkedEndpoint(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isHttp = url?.protocol === 'http:' || url?.protocol === 'https:';
  if (url === undefined || !isHttp || url.username !== '' || url.password !== '' || url.search !== '') {
    throw invalid('AWS_ENDPOINT_URL must be an http:// or https:// URL without credentials and without a query');
  }
  return url.origin + url.pathname.replace(/\/+$/, '');
}

function invalid(message: string): BackupError {
  return new BackupError('invalidSetting', message);
}
