// Paths are relative to the page, which a reverse proxy may serve under a prefix.

/** An answer other than 200. */
export class RequestError extends Error {
  /** Whether the request itself is at fault, so that sending it again would not help. */
  readonly isFinal: boolean;
  /** Whether a write was refused that `force` would let through. */
  readonly needsForce: boolean;

  constructor(message: string, status: number) {
    super(message);
    this.isFinal = status < 500;
    this.needsForce = status === 422;
  }
}

/** Sends a POST request with a JSON body; rejects with the node's error message. */
export async function post<Answer>(path: string, body: unknown): Promise<Answer> {
  const response = await fetch(path, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'x-flotilla-console': '1' },
    body: JSON.stringify(body),
  });
  return answerOf(response);
}

/** Sends a GET request with those parameters that are defined; rejects with the node's error message. */
export async function get<Answer>(
  path: string,
  query: Readonly<Record<string, string | undefined>> = {},
): Promise<Answer> {
  const given = Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]]));
  return answerOf(await fetch(given.length === 0 ? path : `${path}?${new URLSearchParams(given)}`));
}

async function answerOf<Answer>(response: Response): Promise<Answer> {
  if (response.ok) return (await response.json()) as Answer;
  // A proxy whose node is away answers with a page of its own.
  const { error } = (await response.json().catch(() => ({}))) as { readonly error?: string };
  throw new RequestError(error ?? `the node answers ${response.status}`, response.status);
}
