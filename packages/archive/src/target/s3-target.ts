// The four calls of S3 that an archive needs: PutObject with `If-None-Match`, GetObject, ListObjectsV2 and DeleteObject. Files stay far
// below the 5 GB of a single PutObject, so no upload has several parts, and an interrupted one leaves nothing behind.
import { createHash, getFips, subtle } from 'node:crypto';
import type { Runtime } from '@flotilla/runtime';
import { AwsV4Signer } from 'aws4fetch';
import type { ArchivePlace, Environment } from '../archive-settings.ts';
import { BackupError } from '../backup-error.ts';
import type { ArchiveTarget, NamePage } from './archive-target.ts';
import { addressOf, areSame, type BucketAddress, type Credentials, storageHeadersOf } from './s3-access.ts';
import { CredentialSource } from './s3-credentials.ts';
import { type Answer, elementsOf, errorCodeOf, exchange, serverTimeOf, summaryOf } from './s3-exchange.ts';

interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** The file; without one, the request is for the bucket. */
  readonly name?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

/** Refusals that pass, beside those with a status from 500 on. With 409, S3 answers a conditional write that another write has overtaken. */
const passingStatuses = [408, 409, 429];
const passingCodes = ['RequestTimeout', 'IncompleteBody', 'BadDigest', 'XAmzContentSHA256Mismatch'];
/** S3 sends requests elsewhere until the name of a new bucket has spread. */
const passingRedirect = 307;
/** Refusals of the credentials themselves, which others may mend. */
const credentialCodes = [
  'ExpiredToken',
  'ExpiredTokenException',
  'TokenRefreshRequired',
  'InvalidAccessKeyId',
  'InvalidToken',
  'InvalidTokenId',
  'SignatureDoesNotMatch',
];
/** From this difference on, Amazon's SDKs blame a refusal on the clock. */
const maxSkewMs = 4 * 60_000;
/** Cloudflare's R2 takes one write a second for a name, and answers a further one with 429. */
const sameNamePauseMs = 1_100;
const rememberedNames = 16;

/** An archive under a prefix in a bucket of S3, or of a server that speaks its protocol. */
export class S3Target implements ArchiveTarget {
  readonly url: string;
  readonly #prefix: string;
  readonly #address: BucketAddress;
  readonly #storageHeaders: Readonly<Record<string, string>>;
  readonly #credentials: CredentialSource;
  readonly #runtime: Runtime;
  readonly #signingKeys = new Map<string, ArrayBuffer>();
  #lastWritten: readonly string[] = [];
  /** How far the server's clock is ahead of this machine's. Only signatures use it. */
  #skewMs = 0;

  /** Credentials are looked for with each request, so that they can be renewed. @throws {BackupError} `invalidSetting`. */
  constructor(place: Extract<ArchivePlace, { type: 's3' }>, environment: Environment, runtime: Runtime) {
    this.url = place.url;
    this.#prefix = place.prefix;
    this.#address = addressOf(place.bucket, environment);
    this.#storageHeaders = storageHeadersOf(environment);
    this.#credentials = new CredentialSource(environment, runtime);
    this.#runtime = runtime;
  }

  /** A prefix needs no making, and buckets are their owners' to make. */
  async prepare(): Promise<void> {}

  async create(name: string, body: Uint8Array, signal: AbortSignal): Promise<boolean> {
    const headers = { 'if-none-match': '*', ...digestOf(body), ...this.#storageHeaders };
    const response = await this.#write({ method: 'PUT', name, headers, body }, signal);
    if (isSuccess(response, 200)) return true;
    if (response.status === 412) return false;
    throw this.#lackOfFeature(response) ?? this.#refusal('write to', response);
  }

  async read(name: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    const response = await this.#send({ method: 'GET', name }, signal);
    if (response.status === 200) return response.body;
    if (errorCodeOf(response) === 'NoSuchKey') return undefined;
    throw this.#refusal('read', response);
  }

  async list(folder: string, after: string, signal: AbortSignal): Promise<NamePage> {
    const prefix = this.#prefix + folder;
    let from: Record<string, string> = after === '' ? {} : { 'start-after': this.#prefix + after };
    while (true) {
      const response = await this.#send({ method: 'GET', query: { 'list-type': '2', prefix, ...from } }, signal);
      const xml = response.body.toString();
      if (response.status !== 200 || !xml.includes('</ListBucketResult>')) throw this.#refusal('list', response);
      const keys = elementsOf(xml, 'Key').filter((key) => key.startsWith(prefix));
      const names = keys.map((key) => key.slice(this.#prefix.length)).filter((name) => name > after);
      const [token] = elementsOf(xml, 'NextContinuationToken');
      const hasMore = elementsOf(xml, 'IsTruncated')[0] === 'true';
      // A page may be empty and yet not the last, as among the delete markers of a bucket with versions.
      if (names.length > 0 || !hasMore) return { names: names.sort(), hasMore };
      if (token === undefined || token === from['continuation-token']) throw this.#refusal('list', response);
      from = { 'continuation-token': token };
    }
  }

  async remove(name: string, signal: AbortSignal): Promise<void> {
    const response = await this.#write({ method: 'DELETE', name }, signal);
    const isGone = isSuccess(response, 200, 204) || errorCodeOf(response) === 'NoSuchKey';
    if (!isGone) throw this.#refusal('remove a file of', response);
  }

  /** A server that limits the writes to one name is not failing, so a write that follows this target's own waits for its turn. */
  async #write(request: S3Request & { readonly name: string }, signal: AbortSignal): Promise<Answer> {
    const isRepeated = this.#lastWritten.includes(request.name);
    this.#lastWritten = [...this.#lastWritten, request.name].slice(-rememberedNames);
    const response = await this.#send(request, signal);
    if (response.status !== 429 || !isRepeated) return response;
    await this.#runtime.timers.sleep(sameNamePauseMs, signal);
    return this.#send(request, signal);
  }

  /** A request that was refused for its credentials or its time has had no effect. It is sent once more if either can be bettered. */
  async #send(request: S3Request, signal: AbortSignal): Promise<Answer> {
    const skewMs = this.#skewMs;
    const credentials = await this.#credentials.credentials(signal);
    const response = await this.#sendWith(credentials, request, signal);
    if (response.status < 400) return response;
    const next = refusesCredentials(response) ? await this.#credentials.credentials(signal) : credentials;
    const isBettered = !areSame(next, credentials) || (response.status === 403 && skewMs !== this.#skewMs);
    return isBettered ? this.#sendWith(next, request, signal) : response;
  }

  async #sendWith(credentials: Credentials, request: S3Request, signal: AbortSignal): Promise<Answer> {
    const { body, method } = request;
    const { headers, url } = await this.#sign(credentials, request);
    const outgoing = { method, url, headers, body, server: `the archive ${this.url}` };
    const response = await exchange(outgoing, this.#runtime.timers, signal);
    if (response.status < 300 || [404, 412].includes(response.status)) this.#credentials.noteAccepted();
    else if (refusesCredentials(response)) this.#credentials.noteRefused(credentials);
    if (response.status === 403) this.#correctSkew(response);
    return response;
  }

  #correctSkew(response: Answer): void {
    const serverMs = serverTimeOf(response);
    if (serverMs === undefined) return;
    const skewMs = Math.round(serverMs - this.#runtime.clock.wallMs());
    if (Math.abs(skewMs - this.#skewMs) < maxSkewMs) return;
    this.#skewMs = skewMs;
    this.#runtime.logger.warn("requests to the archive are now signed by its server's clock", {
      url: this.url,
      skewMs,
    });
  }

  /** The signature covers the body, so that the server refuses a file that was changed on its way. */
  async #sign(
    credentials: Credentials,
    { body, headers, method, name, query = {} }: S3Request,
  ): Promise<{ url: URL; headers: Headers }> {
    const { base, region } = this.#address;
    const path = name === undefined ? '' : (this.#prefix + name).split('/').map(encode).join('/');
    const search = Object.entries(query).map(([key, value]) => `${key}=${encode(value)}`);
    const signed = (body ?? new Uint8Array(0)) as Uint8Array<ArrayBuffer>;
    const hash = Buffer.from(await subtle.digest('SHA-256', signed)).toString('hex');
    // The signer keeps a key for each day and each secret.
    if (this.#signingKeys.size > 8) this.#signingKeys.clear();
    return new AwsV4Signer({
      ...credentials,
      method,
      url: `${base}/${path}${search.length === 0 ? '' : `?${search.join('&')}`}`,
      headers: { ...headers, 'x-amz-content-sha256': hash },
      service: 's3',
      region,
      datetime: new Date(this.#runtime.clock.wallMs() + this.#skewMs).toISOString().replace(/[:-]|\.\d{3}/g, ''),
      cache: this.#signingKeys,
    }).sign();
  }

  /** The error for a server that does not know a header of a write. No further attempt mends that. */
  #lackOfFeature(response: Answer): BackupError | undefined {
    const { body, status } = response;
    const isBadRequest = status === 400 && !isPassing(response) && !refusesCredentials(response);
    const namesCondition = /if-none-match|conditional/i.test(body.toString());
    const isUnknown = /NotImplemented|NotSupported|Unsupported/.test(errorCodeOf(response));
    if (status !== 501 && !(isBadRequest && (namesCondition || isUnknown))) return undefined;
    const others = namesCondition ? [] : Object.keys(this.#storageHeaders);
    const lack = ['conditional writes (If-None-Match), which an archive needs', ...others].join(', or ');
    const text = `cannot write to the archive ${this.url}: the server answers ${summaryOf(response)}`;
    return new BackupError('invalidSetting', `${text}; it does not support ${lack}`);
  }

  #refusal(doing: string, response: Answer): BackupError {
    const { headers, status } = response;
    const text = `cannot ${doing} the archive ${this.url}: the server answers ${summaryOf(response)}`;
    if (status === 501) return new BackupError('invalidSetting', `${text}; it lacks a call that an archive needs`);
    const awaitsRenewal = refusesCredentials(response) && this.#credentials.expectsRenewal;
    if (isPassing(response) || awaitsRenewal) return new BackupError('archiveUnavailable', text, { wasAnswered: true });
    const region = /^[\w-]{1,64}$/.exec(headers.get('x-amz-bucket-region') ?? '')?.[0];
    const isElsewhere = region !== undefined && region !== this.#address.region;
    if (isElsewhere) return new BackupError('archiveDenied', `${text}; set AWS_REGION to ${region}`);
    return new BackupError(status === passingRedirect ? 'archiveUnavailable' : 'archiveDenied', text);
  }
}

/** Escapes all but the characters that a signature leaves as they are. */
function encode(text: string): string {
  return encodeURIComponent(text).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);
}

/** A bucket with Object Lock takes no file without this header. OpenSSL has no MD5 in FIPS mode. */
function digestOf(body: Uint8Array): Record<string, string> {
  return getFips() === 1 ? {} : { 'content-md5': createHash('md5').update(body).digest('base64') };
}

/** S3 may have sent the status 200 before a request fails. The body then has the error. */
function isSuccess(response: Answer, ...statuses: readonly number[]): boolean {
  return statuses.includes(response.status) && rootOf(response) !== 'Error';
}

/** Whether another attempt may succeed. A 200 with another document than S3's comes from a server that does not speak its protocol. */
function isPassing(response: Answer): boolean {
  const { status } = response;
  if (status === 200) return [undefined, 'Error', 'ListBucketResult'].includes(rootOf(response));
  return status >= 500 || passingStatuses.includes(status) || passingCodes.includes(errorCodeOf(response));
}

/** The name of the first element. */
function rootOf({ body }: Answer): string | undefined {
  return /<(\w+)[\s>]/.exec(body.toString())?.[1];
}

function refusesCredentials(response: Answer): boolean {
  return [400, 401, 403].includes(response.status) && credentialCodes.includes(errorCodeOf(response));
}
