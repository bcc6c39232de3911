// A live order board. Run it three times, as `node order-board.mjs 0`, `… 1` and `… 2`, and open http://127.0.0.1:8080/.
// Each process holds a replica. Kill any one: the page moves to another, and resumes behind the last commit that it has seen.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { open } from 'flotilla';

const [number = '0', nodeList = '7600,7601,7602', pageList = '8080,8081,8082'] = process.argv.slice(2);
const [nodes, pages] = [nodeList, pageList].map((list) => list.split(',').map((port) => `127.0.0.1:${port}`));
const origins = pages.map((page) => `http://${page}`);
const db = await open(`./board-${number}`, { listen: nodes[number], join: nodes });
await db.ready({ replicas: 3 });
const orders = db.collection('orders');

const page = `<!doctype html><title>Orders</title><h1>Orders</h1><ul></ul><script>
const origins = ${JSON.stringify(origins)};
const list = document.querySelector('ul');
let after = '';
function follow(at) {
  const source = new EventSource(origins[at] + '/changes?after=' + after);
  source.onmessage = ({ data, lastEventId }) => {
    const { changes, reset } = JSON.parse(data);
    if (reset) list.replaceChildren();
    for (const { type, value } of changes)
      if (type === 'put') list.appendChild(document.createElement('li')).textContent = value;
    after = lastEventId;
  };
  source.onerror = () => {
    source.close();
    setTimeout(() => follow((at + 1) % origins.length), 200);
  };
}
follow(Math.max(0, origins.indexOf(location.origin)));
</script>`;

async function answer(request, response) {
  const { pathname, searchParams } = new URL(request.url, origins[number]);
  if (origins.includes(request.headers.origin))
    response.setHeader('access-control-allow-origin', request.headers.origin);
  if (request.method === 'PUT') return response.end(await orders.put(pathname, await text(request)));
  if (pathname !== '/changes') return response.setHeader('content-type', 'text/html').end(page);
  const gone = new AbortController();
  response.on('close', () => gone.abort()).setHeader('content-type', 'text/event-stream');
  const options = { after: searchParams.get('after'), initial: true, signal: gone.signal };
  for await (const { cursor, changes, reset } of db.changes([{ collection: orders }], options)) {
    const event = `id: ${cursor}\ndata: ${JSON.stringify({ changes, reset })}\n\n`;
    if (!response.write(event)) await once(response, 'drain', { signal: gone.signal });
  }
}

const server = createServer((request, response) => answer(request, response).catch(() => response.destroy()));
await once(server.listen(Number(pages[number].split(':')[1]), '127.0.0.1'), 'listening');
process.stdout.write(`ready at ${origins[number]}/; add an order: curl -X PUT -d rope ${origins[number]}/1042\n`);
