// One request to S3 or to its token service STS, and the little of XML that their answers need.
import { type Timers, whenAborted } from '@flotilla/runtime';
import { BackupError } from '../backup-error.ts';
import { requestTimeoutMs } from './archive-target.ts';

/** A request that is ready to be sent. */
export interface Outgoing {
  readonly method: string;
  readonly url: URL;
  readonly headers: Headers;
  readonly body?: Uint8Array | undefined;
  /** Names the server to people. */
  readonly server: string;
}

/** An answer with its whole body. */
export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Buffer;
}

/** Far more than a file or a page of names has. */
const maxBodyBytes = 256 * 1024 * 1024;
const entities: Readonly<Record<string, string>> = { amp: '&', lt: '<', gt: '>', quot: '"', apos: "'" };

/** Sends a request once. @throws {BackupError} `archiveUnavailable` without a whole answer; the reason of the signal. */
export async function exchange(request: Outgoing, timers: Timers, signal: AbortSignal): Promise<Answer> {
  const { body, headers, method, server, url } = request;
  const attempt = new AbortController();
  const stopListening = whenAborted(signal, () => attempt.abort(signal.reason));
  const giveUp = (): void => attempt.abort(new Error('no answer in time'));
  let timer = timers.after(requestTimeoutMs(body?.length ?? 0), giveUp);
  try {
    // A redirect would take the signed request, or the token, to a host that nobody has named.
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
    throw new BackupError('archiveUnavailable', `cannot reach ${server} at ${url.origin}: ${reason}`);
  } finally {
    timer.cancel();
    stopListening();
  }
}

/** The status and the code of an error. The error's text is never passed on: it may repeat the access key and the tokens. */
export function summaryOf(answer: Answer): string {
  return `${answer.status} ${errorCodeOf(answer)}`.trimEnd();
}

/** The code of the error in an answer, or an empty text. */
export function errorCodeOf({ body }: Answer): string {
  return /<Code>([\w.]{1,64})<\/Code>/.exec(body.toString())?.[1] ?? '';
}

/** The Unix time of an answer by the server's clock, cut to whole seconds. */
export function serverTimeOf({ headers }: Answer): number | undefined {
  return Date.parse(headers.get('date') ?? '') || undefined;
}

/** The texts of all elements with a name. The elements that are read have neither attributes nor children. */
export function elementsOf(xml: string, name: string): string[] {
  return [...xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, 'g'))].map(([, text = '']) =>
    text.replace(/&(#x[0-9a-f]{1,5}|#\d{1,6}|[a-z]+);/gi, (whole, entity: string) =>
      entity.startsWith('#') ? String.fromCodePoint(Number(`0${entity.slice(1)}`)) : (entities[entity] ?? whole),
    ),
  );
}
