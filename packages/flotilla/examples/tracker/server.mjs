// An issue tracker: node server.mjs [PORT] [DIRECTORY] [ARCHIVE]
// Open its address in two windows, and change an issue in one. It has no accounts, and so listens on loopback alone.
// More processes can share the directory, each on its own port. The archive is a directory or s3://bucket/prefix, and
// `npx flotilla restore ./tracker-archive --data-dir ./restored --at 5m` brings back the issues of five minutes ago.
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { open } from 'flotilla';
import { refusal, startTracker } from './tracker.mjs';

const [port = '8080', directory = './tracker-data', archive = './tracker-archive'] = process.argv.slice(2);
const say = (line) => process.stdout.write(`${line}\n`);
const html = await readFile(new URL('page.html', import.meta.url));

const db = await open(directory, { shared: true, archive });
// A real tracker would hand the mail to its provider here.
const tracker = await startTracker(db, ({ to, subject }) => say(`mail to ${to}: ${subject}`));

async function answer(request, response) {
  // Another site can reach loopback through a browser: under its own name, or with a form, which cannot send JSON.
  if (!/^(127\.0\.0\.1|localhost)(:\d+)?$/.test(request.headers.host)) throw refusal('Unknown host.');
  const { pathname, searchParams } = new URL(request.url, 'http://localhost');
  switch (`${request.method} ${pathname}`) {
    case 'GET /':
      return response.setHeader('content-type', 'text/html; charset=utf-8').end(html);
    case 'GET /changes':
      return pushChanges(queryOf(searchParams), request.headers['last-event-id'], response);
    case 'GET /issues':
      return send(response, 200, await tracker.page(queryOf(searchParams)));
    case 'POST /issues':
      return send(response, 201, { key: await tracker.add(await bodyOf(request)) });
    case 'PATCH /issues':
      await tracker.change(searchParams.get('key') ?? '', await bodyOf(request));
      return send(response, 200, {});
    default:
      throw refusal('There is no such page.', 'notFound');
  }
}

function queryOf(parameters) {
  const assignee = parameters.get('assignee') || undefined;
  return {
    status: parameters.get('status') ?? 'open',
    assignee: assignee === 'nobody' ? null : assignee,
    tag: parameters.get('tag') || undefined,
    search: parameters.get('search') ?? '',
    cursor: parameters.get('cursor'),
  };
}

function bodyOf(request) {
  const isSmall = Number(request.headers['content-length']) <= 10_000;
  if (request.headers['content-type'] !== 'application/json' || !isSmall) throw refusal('Send up to 10 kB of JSON.');
  return json(request).catch(() => Promise.reject(refusal('The body is no JSON.')));
}

async function pushChanges(query, after, response) {
  const gone = new AbortController();
  response.on('close', () => gone.abort()).setHeader('content-type', 'text/event-stream');
  for await (const { cursor, isStale } of tracker.changes(query, after, gone.signal)) {
    // A browser that loses its connection comes back with the last id. An event without data only moves that id.
    const event = `id: ${cursor}\n${isStale ? 'data: changed\n' : ''}\n`;
    if (!response.write(event)) await once(response, 'drain', { signal: gone.signal });
  }
  response.end();
}

function send(response, status, body) {
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}

function fail(response, error) {
  if (response.headersSent) return response.destroy();
  if (error.code === 'duplicate') return send(response, 409, { error: 'An open issue has this title already.' });
  if (error.code === 'invalidArgument') return send(response, 400, { error: error.message });
  if (error.code === 'notFound') return send(response, 404, { error: error.message });
  process.stderr.write(`${error.stack}\n`);
  send(response, 500, { error: 'The tracker has failed. Its log says why.' });
}

const server = createServer((request, response) => answer(request, response).catch((error) => fail(response, error)));
const stopped = Promise.race([once(process, 'SIGINT'), once(process, 'SIGTERM')]);
await once(server.listen(Number(port), '127.0.0.1'), 'listening');
say(`ready at http://127.0.0.1:${server.address().port}/`);

await stopped;
server.close().closeAllConnections();
await db.close(); // It ends the workers and the watches, and completes the archive.
