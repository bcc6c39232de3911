// What the variables say about the servers, and about the files that are written.
import { isIP } from 'node:net';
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
const printable = /^[\x21-\x7e]*$/;
/** Files of these classes have to be thawed for hours before they can be read. */
const frozenClasses = ['GLACIER', 'DEEP_ARCHIVE'];

/** @throws {BackupError} `invalidSetting`. */
export function addressOf(bucket: string, environment: Environment): BucketAddress {
  const region = regionOf(environment);
  const endpoint = endpointOf('S3', environment);
  if (endpoint === undefined && bucket.endsWith('--x-s3')) {
    throw invalid('an archive needs a general purpose bucket, since a directory bucket lists its files in no order');
  }
  // Amazon's certificate covers no name with further dots.
  const usualStyle = endpoint !== undefined || bucket.includes('.') ? 'path' : 'virtual';
  const style = choiceOf('AWS_S3_ADDRESSING_STYLE', ['path', 'virtual', 'auto'], environment) ?? 'auto';
  const server = endpoint ?? amazonEndpointOf('s3', region);
  if ((style === 'auto' ? usualStyle : style) === 'path') return { base: `${server}/${bucket}`, region };
  if (isIP(new URL(server).hostname.replace(/^\[|\]$/g, '')) !== 0) {
    throw invalid('AWS_S3_ADDRESSING_STYLE=virtual needs an endpoint with the name of a host, and not an IP address');
  }
  return { base: server.replace('://', `://${bucket}.`), region };
}

/** The address of STS, which gives credentials for a web identity. @throws {BackupError} `invalidSetting`. */
export function tokenServiceOf(environment: Environment): URL {
  return new URL(`${endpointOf('STS', environment) ?? amazonEndpointOf('sts', regionOf(environment))}/`);
}

/** The headers that tell the server how to store a new file. @throws {BackupError} `invalidSetting`. */
export function storageHeadersOf(environment: Environment): Record<string, string> {
  const kmsKey = environment['AWS_S3_SSE_KMS_KEY_ID']?.trim();
  const chosen = choiceOf('AWS_S3_SERVER_SIDE_ENCRYPTION', ['AES256', 'aws:kms', 'aws:kms:dsse'], environment);
  const encryption = chosen ?? (kmsKey && 'aws:kms');
  const storageClass = environment['AWS_S3_STORAGE_CLASS']?.trim();
  if (kmsKey && !printable.test(kmsKey)) throw invalid('AWS_S3_SSE_KMS_KEY_ID must be the id or the ARN of a key');
  if (kmsKey && encryption === 'AES256') {
    throw invalid('AWS_S3_SERVER_SIDE_ENCRYPTION=AES256 takes no AWS_S3_SSE_KMS_KEY_ID');
  }
  if (storageClass && (!/^[\w-]+$/.test(storageClass) || frozenClasses.includes(storageClass.toUpperCase()))) {
    throw invalid('AWS_S3_STORAGE_CLASS must name a class whose files can be read at once, such as STANDARD_IA');
  }
  return {
    ...(encryption && { 'x-amz-server-side-encryption': encryption }),
    ...(kmsKey && { 'x-amz-server-side-encryption-aws-kms-key-id': kmsKey }),
    ...(storageClass && { 'x-amz-storage-class': storageClass }),
  };
}

/** Credentials of these parts, unless a key is missing or a part cannot be sent. */
export function credentialsFrom(accessKeyId = '', secretAccessKey = '', sessionToken = ''): Credentials | undefined {
  const [id, secret, token] = [accessKeyId.trim(), secretAccessKey.trim(), sessionToken.trim()];
  if (id === '' || secret === '' || !printable.test(id + token)) return undefined;
  return { accessKeyId: id, secretAccessKey: secret, ...(token && { sessionToken: token }) };
}

/** Whether two sets of credentials are equal in all parts. */
export function areSame(one: Credentials, other: Credentials): boolean {
  return (['accessKeyId', 'secretAccessKey', 'sessionToken'] as const).every((part) => one[part] === other[part]);
}

function regionOf(environment: Environment): string {
  const region = environment['AWS_REGION'] || environment['AWS_DEFAULT_REGION'] || 'us-east-1';
  if (!/^[\w-]{1,64}$/.test(region)) throw invalid('AWS_REGION must be the name of a region, such as eu-west-1');
  return region;
}

function amazonEndpointOf(service: 's3' | 'sts', region: string): string {
  return `https://${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`;
}

function endpointOf(service: 'S3' | 'STS', environment: Environment): string | undefined {
  const variable = [`AWS_ENDPOINT_URL_${service}`, 'AWS_ENDPOINT_URL'].find((name) => environment[name]);
  if (variable === undefined) return undefined;
  const text = environment[variable] as string;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isHttp = url?.protocol === 'http:' || url?.protocol === 'https:';
  if (url === undefined || !isHttp || url.username !== '' || url.password !== '' || url.search !== '') {
    throw invalid(`${variable} must be an http:// or https:// URL without credentials and without a query`);
  }
  return url.origin + url.pathname.replace(/\/+$/, '');
}

function choiceOf(variable: string, choices: readonly string[], environment: Environment): string | undefined {
  const value = environment[variable]?.trim() || undefined;
  if (value === undefined || choices.includes(value)) return value;
  throw invalid(`${variable} must be one of ${choices.join(', ')}`);
}

function invalid(message: string): BackupError {
  return new BackupError('invalidSetting', message);
}
