// Who a client is. A client says so once for each connection, and a store notes that in the context of each request.

/** What a client says of itself. Whatever is unknown is empty, or 0. */
export interface ClientInfo {
  /** The option `name` of `open` and `connect`. */
  readonly name: string;
  readonly host: string;
  readonly pid: number;
  /** The user of the cluster, where a certificate or a login proves one. Otherwise the account that runs the process. */
  readonly user: string;
}

/** A client that has said nothing. */
export const unknownClient: ClientInfo = Object.freeze({ name: '', host: '', pid: 0, user: '' });

/** Characters that a terminal obeys, that end a line, that turn the order of text round, or that UTF-8 cannot carry. */
const notText = /[\p{Cc}\p{Cs}\u061c\u200e\u200f\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;

/** Makes what has come from outside fit to be kept and shown: each text is cut to its limit, and has only printable characters. */
export function boundedClient(told: Partial<Record<keyof ClientInfo, unknown>> | null | undefined): ClientInfo {
  const { host, name, pid, user } = told ?? {};
  return {
    name: boundedText(name, 64),
    host: boundedText(host, 128),
    pid: typeof pid === 'number' && pid === pid >>> 0 ? pid : 0,
    user: boundedText(user, 64),
  };
}

function boundedText(text: unknown, maxCharacters: number): string {
  if (typeof text !== 'string') return '';
  // Joining the characters copies them, whereas a slice would keep the whole text in memory.
  return [...text.slice(0, 2 * maxCharacters)].slice(0, maxCharacters).join('').replace(notText, '\u{fffd}');
}

/** A client in words, as `billing (pid 4711 on web-1, user alice)`. */
export function clientText({ host, name, pid, user }: ClientInfo): string {
  const place = pid === 0 ? host : `pid ${pid}${host && ` on ${host}`}`;
  const details = [place, user && `user ${user}`].filter((part) => part !== '').join(', ');
  if (details === '') return name || 'an unknown client';
  return name === '' ? details : `${name} (${details})`;
}

type Sent = { client?: ClientInfo };

/** Notes who has sent the request with this context. */
export function noteClient(context: object | undefined, client: ClientInfo): void {
  if (context !== undefined) (context as Sent).client = client;
}

/** Who has sent the request with this context. */
export function clientOf(context: object | undefined): ClientInfo {
  return (context as Sent | undefined)?.client ?? unknownClient;
}
