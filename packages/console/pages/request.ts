// Paths are relative to the page, which a reverse proxy may serve under a prefix.
import { sentence } from './sentence.ts';
import { source } from './source.ts';

/** The parameters of a GET request. Those that are `undefined` are left out. */
export type Query = Readonly<Record<string, string | undefined>>;

// Both are longer than the 10 s that the node waits for its cluster, so that the node's own reason arrives.
const readTimeoutMs = 15_000;
const changeTimeoutMs = 30_000;

/** What the pages say about a server that is dead, hangs, or cannot be reached. */
export const noAnswer = `This ${source} does not answer.`;

/** Why a request has failed. The message is a whole sentence. */
export class RequestError extends Error {
  /** The HTTP status; `undefined` if no answer has come. */
  readonly status: number | undefined;
  /** The JSON of the answer, which may say more than the message. */
  readonly body: unknown;

  constructor(message: string, status?: number, body?: unknown) {
    super(message);
    this.status = status;
    this.body = body;
  }

  /** Whether the request was refused: nothing was changed, and sending it again would not help. */
  get isFinal(): boolean {
    return this.status !== undefined && this.status < 500;
  }

  /** Whether a change has certainly not been made. Unless the error `isFinal`, another attempt may succeed. */
  get isUnchanged(): boolean {
    return this.isFinal || (this.body as { readonly isUnchanged?: unknown } | undefined)?.isUnchanged === true;
  }

  /** Whether a write was refused that `force` would let through. */
  get needsForce(): boolean {
    return this.status === 422;
  }
}

/** Sends a GET request; rejects with a `RequestError`. */
export function get<Answer>(path: string, query: Query = {}, signal?: AbortSignal): Promise<Answer> {
  const given = Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]]));
  return send(given.length === 0 ? path : `${path}?${new URLSearchParams(given)}`, {}, readTimeoutMs, signal);
}

/** Sends a POST request with a JSON body; rejects with a `RequestError`. */
export function post<Answer>(path: string, body: unknown, signal?: AbortSignal): Promise<Answer> {
  const headers = { 'content-type': 'application/json', 'x-flotilla-console': '1' };
  return send(path, { method: 'POST', headers, body: JSON.stringify(body) }, changeTimeoutMs, signal);
}

async function send<Answer>(url: string, init: RequestInit, timeoutMs: number, signal?: AbortSignal): Promise<Answer> {
  const timeout = AbortSignal.timeout(timeoutMs);
  try {
    const response = await fetch(url, { ...init, signal: signal ? AbortSignal.any([signal, timeout]) : timeout });
    if (!response.ok) throw await errorOf(response);
    return (await response.json()) as Answer;
  } catch (error) {
    throw error instanceof RequestError ? error : new RequestError(noAnswer);
  }
}

/** The error that an answer other than 200 stands for. */
export async function errorOf(response: Response): Promise<RequestError> {
  const { status } = response;
  const body = (await response.json().catch(() => undefined)) as { readonly error?: unknown } | null | undefined;
  if (typeof body?.error === 'string') return new RequestError(sentence(body.error), status, body);
  // A proxy answers with a page of its own.
  return new RequestError(status >= 500 ? noAnswer : `The request was refused with the status ${status}.`, status);
}
