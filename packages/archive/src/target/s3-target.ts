// The four calls of S3 that an archive needs: PutObject with `If-None-Match`, GetObject, ListObjectsV2 and DeleteObject. Files stay far
// below the 5 GB of a single PutObject, so no upload has several parts, and an interrupted one leaves nothing behind.
import { createHash, getFips, subtle } from 'node:crypto';
import type { Runtime } from '@flotilla/runtime';
import { whenAborted } from '@flotilla/runtime';
import { AwsV4Signer } from 'aws4fetch';
import type { ArchivePlace, Environment } from '../archive-settings.ts';
import { BackupError } from '../backup-error.ts';
import { type ArchiveTarget, type NamePage, requestTimeoutMs } from './archive-target.ts';
import { addressOf, type BucketAddress, credentialsOf } from './s3-access.ts';

interface S3Request {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** The file; without one, the request is for the bucket. */
  readonly name?: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

interface S3Response {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Buffer;
}

/** Far more than a file or a page of names has. */
const maxBodyBytes = 256 * 1024 * 1024;
/** Refusals that pass, beside those with a status from 500 on. With 409, S3 answers a conditional write that another write has overtaken. */
const passingStatuses = [408, 409, 429];
const passingCodes = ['RequestTimeout', 'IncompleteBody', 'BadDigest', 'XAmzContentSHA256Mismatch'];
/** S3 sends requests elsewhere until the name of a new bucket has spread. */
const passingRedirect = 307;
const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** An archive under a prefix in a bucket of S3, or of a server that speaks its protocol. */
export class S3Target implements ArchiveTarget {
  readonly url: string;
  readonly #prefix: string;
  readonly #address: BucketAddress;
  readonly #environment: Environment;
  readonly #runtime: Runtime;
  readonly #signingKeys = new Map<string, ArrayBuffer>();

  /** The credentials are read from `environment` for each request, so that a program can renew them. @throws {BackupError} `invalidSetting`. */
  constructor(place: Extract<ArchivePlace, { type: 's3' }>, environment: Environment, runtime: Runtime) {
    this.url = place.url;
    this.#prefix = place.prefix;
    this.#address = addressOf(place.bucket, environment);
    this.#environment = environment;
    this.#runtime = runtime;
    credentialsOf(environment);
  }

  /** A prefix needs no making, and buckets are their owners' to make. */
  async prepare(): Promise<void> {}

  async create(name: string, body: Uint8Array, signal: AbortSignal): Promise<boolean> {
    const headers = { 'if-none-match': '*', ...digestOf(body) };
    const response = await this.#send({ method: 'PUT', name, headers, body }, signal);
    if (isSuccess(response, 200)) return true;
    if (response.status === 412) return false;
    throw this.#refusal('write to', response);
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
    const response = await this.#send({ method: 'DELETE', name }, signal);
    const isGone = isSuccess(response, 200, 204) || errorCodeOf(response) === 'NoSuchKey';
    if (!isGone) throw this.#refusal('remove a file of', response);
  }

  async #send(request: S3Request, signal: AbortSignal): Promise<S3Response> {
    const { body, method } = request;
    const { headers, url } = await this.#sign(request);
    const { timers } = this.#runtime;
    const attempt = new AbortController();
    const stopListening = whenAborted(signal, () => attempt.abort(signal.reason));
    const giveUp = (): void => attempt.abort(new Error('no answer in time'));
    let timer = timers.after(requestTimeoutMs(body?.length ?? 0), giveUp);
    try {
      // A redirect would take the signed request to a host that nobody has named.
      const response = await fetch(url, {
        method,
        headers,
        body: body ?? null,
        redirect: 'manual',
        signal: attempt.signal,
      });
      const chunks: Uint8Array[] = [];
      let bytes = 0;
      for await (const chunk of response.body ?? []) {
        timer.cancel();
        timer = timers.after(requestTimeoutMs(0), giveUp);
        chunks.push(chunk);
        bytes += chunk.length;
        if (bytes > maxBodyBytes) throw new Error('the answer is too large');
      }
      return { status: response.status, headers: response.headers, body: Buffer.concat(chunks) };
    } catch (error) {
      signal.throwIfAborted();
      const { cause, message } = error as Error & { readonly cause?: NodeJS.ErrnoException };
      const reason = cause?.message || cause?.code || message;
      throw new BackupError('archiveUnavailable', `cannot reach the archive ${this.url} at ${url.origin}: ${reason}`);
    } finally {
      timer.cancel();
      stopListening();
    }
  }

  /** The signature covers the body, so that the server refuses a file that was changed on its way. */
  async #sign({ body, headers, method, name, query = {} }: S3Request): Promise<{ url: URL; headers: Headers }> {
    const { base, region } = this.#address;
    const path = name === undefined ? '' : (this.#prefix + name).split('/').map(encode).join('/');
    const search = Object.entries(query).map(([key, value]) => `${key}=${encode(value)}`);
    const hash = Buffer.from(await subtle.digest('SHA-256', body ?? new Uint8Array(0))).toString('hex');
    // The signer keeps a key for each day and each secret.
    if (this.#signingKeys.size > 8) this.#signingKeys.clear();
    return new AwsV4Signer({
      ...credentialsOf(this.#environment),
      method,
      url: `${base}/${path}${search.length === 0 ? '' : `?${search.join('&')}`}`,
      headers: { ...headers, 'x-amz-content-sha256': hash },
      service: 's3',
      region,
      cache: this.#signingKeys,
    }).sign();
  }

  /** Only the code of the server's error is passed on: its text may repeat the access key and the session token. */
  #refusal(doing: string, response: S3Response): BackupError {
    const { headers, status } = response;
    const code = errorCodeOf(response);
    const text = `cannot ${doing} the archive ${this.url}: the server answers ${status}${code ? ` ${code}` : ''}`;
    if (status === 501) return new BackupError('invalidSetting', `${text}; an archive needs conditional writes`);
    if (isPassing(response)) return new BackupError('archiveUnavailable', text);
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
function isSuccess(response: S3Response, ...statuses: readonly number[]): boolean {
  return statuses.includes(response.status) && rootOf(response) !== 'Error';
}

/** Whether another attempt may succeed. A 200 with another document than S3's comes from a server that does not speak its protocol. */
function isPassing(response: S3Response): boolean {
  const { status } = response;
  if (status === 200) return [undefined, 'Error', 'ListBucketResult'].includes(rootOf(response));
  return status >= 500 || passingStatuses.includes(status) || passingCodes.includes(errorCodeOf(response) ?? '');
}

/** The name of the first element. */
function rootOf({ body }: S3Response): string | undefined {
  return /<(\w+)[\s>]/.exec(body.toString())?.[1];
}

function errorCodeOf({ body }: S3Response): string | undefined {
  return /<Code>([\w.]{1,64})<\/Code>/.exec(body.toString())?.[1];
}

/** The texts of all elements with a name. The elements that are read have neither attributes nor children. */
function elementsOf(xml: string, name: string): string[] {
  return [...xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, 'g'))].map(([, text = '']) =>
    text.replace(/&(#x[0-9a-f]{1,5}|#\d{1,6}|[a-z]+);/gi, (whole, entity: string) =>
      entity.startsWith('#') ? String.fromCodePoint(Number(`0${entity.slice(1)}`)) : (entities[entity] ?? whole),
    ),
  );
}
