/** Sends a POST request with a JSON body; rejects with the node's error message. */
export async function post<Answer>(path: string, body: unknown): Promise<Answer> {
  const response = await fetch(path, {
    method: 'POST',
    headers: { 'content-type': 'application/json', 'x-flotilla-console': '1' },
    body: JSON.stringify(body),
  });
  return answerOf(response);
}

/** Sends a GET request; rejects with the node's error message. */
export async function get<Answer>(path: string): Promise<Answer> {
  return answerOf(await fetch(path));
}

async function answerOf<Answer>(response: Response): Promise<Answer> {
  const answer: unknown = await response.json();
  if (response.ok) return answer as Answer;
  throw new Error((answer as { readonly error?: string }).error ?? `the node answers ${response.status}`);
}
