import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

export interface Answer {
  readonly status: number;
  readonly body?: string;
  readonly headers?: Record<string, string>;
}

export const place = { type: 's3', url: 's3://bucket/a&b', bucket: 'bucket', prefix: 'a&b/' } as const;

/** Starts a server on loopback for the length of a test, and resolves with its URL. */
export async function serve(
  answer: (request: IncomingMessage, body: string) => Answer | Promise<Answer>,
): Promise<string> {
  const server = createServer(async (request, response) => {
    const { body, headers, status } = await answer(request, await text(request));
    response.writeHead(status, headers).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** An error whose text repeats secrets, as those of real servers do. */
export function refusal(status: number, code: string): Answer {
  return { status, body: `<Error><Code>${code}</Code><Message>the-id the-token</Message></Error>` };
}

export async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-s3-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}
