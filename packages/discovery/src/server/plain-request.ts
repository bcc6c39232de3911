import type { WireRequest } from '../wire/parse-request.ts';

/** A completely received request. */
export interface PlainRequest extends Omit<WireRequest, 'remote'> {
  /** Where the next request begins. */
  readonly end: number;
}

/** `incomplete`: more is to come. `unusual`: a case for Node's own HTTP server, which knows all of the standard. */
export type PlainRead = PlainRequest | 'incomplete' | 'unusual';

/** Longer requests are rare, and read without copies by Node's own server. */
const maxPlainBytes = 64 * 1024;

const headEnd = Buffer.from('\r\n\r\n');
/** The paths whose answers are short. Everything else is for people, or for peers. */
const requestLine =
  /^(GET|POST) \/discovery\/(register|renew|cancel|set|override|fetchs?|polls?|nodes)(?:\?([!-~]*))? HTTP\/1\.1\r\n/;
/** Headers that change how a request is framed, and lines and characters that no well-behaved client sends. */
const unusualHead =
  /\r\n(?:transfer-encoding|expect|upgrade|trailer|proxy-connection|connection:(?![ \t]*keep-alive[ \t]*\r\n))|\r\n(?!$|[\w-]+:)|\r(?!\n)|[^\r]\n|[^\t\r\n -~]/i;
const contentLengths = /\r\ncontent-length:([^\r]*)/gi;
const hosts = /\r\nhost:/gi;

/**
 * Reads the request that `bytes` begin with, if it is one as the registry's clients send them by the thousand. Any doubtful request is
 * `unusual`, so that two parsers never disagree about where a request ends.
 */
export function readPlainRequest(bytes: Buffer): PlainRead {
  const headLength = bytes.indexOf(headEnd);
  if (headLength < 0) return bytes.length > maxPlainBytes || !mayBecomePlain(bytes) ? 'unusual' : 'incomplete';
  const head = bytes.toString('latin1', 0, headLength + 2);
  const line = requestLine.exec(head);
  if (line === null || unusualHead.test(head) || (head.match(hosts)?.length ?? 0) !== 1) return 'unusual';
  const lengths = [...head.matchAll(contentLengths)];
  const length = lengths.length === 0 ? 0 : contentLengthOf(lengths);
  if (length === undefined) return 'unusual';
  const [, method = '', name = '', query = ''] = line;
  if (method === 'GET' && length > 0) return 'unusual';
  const start = headLength + headEnd.length;
  const end = start + length;
  if (end > maxPlainBytes) return 'unusual';
  if (end > bytes.length) return 'incomplete';
  return { method, name, query, body: bytes.toString('utf8', start, end), end };
}

/** Whether a head that is not complete has the beginning of one that this module reads. */
function mayBecomePlain(bytes: Buffer): boolean {
  const start = bytes.toString('latin1', 0, 16);
  return 'GET /discovery/'.startsWith(start.slice(0, 15)) || 'POST /discovery/'.startsWith(start);
}

function contentLengthOf(found: readonly RegExpExecArray[]): number | undefined {
  const text = found[0]?.[1] ?? '';
  return found.length === 1 && /^ *\d{1,9} *$/.test(text) ? Number(text) : undefined;
}
