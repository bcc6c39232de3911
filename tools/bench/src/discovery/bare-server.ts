// The floor of the poll measurement, as a process: a server that holds every GET, and writes the same bytes to all of them at a POST.
// Arguments: the number of polls in a round, and the body of the answer. It sends its parent its port, then a message for each full round.
import { type AddressInfo, createServer, type Socket } from 'node:net';

const [pollers, body = ''] = process.argv.slice(2);
const answer = Buffer.from(`HTTP/1.1 200 OK\r\ncontent-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
const held: Socket[] = [];

const server = createServer({ noDelay: true }, (socket) => {
  socket.on('error', () => socket.destroy());
  socket.on('data', (request) => {
    if (request.toString('latin1', 0, 4) === 'POST') for (const poller of held.splice(0)) poller.write(answer);
    else if (held.push(socket) === Number(pollers)) process.send?.('held');
  });
});
server.listen({ host: '127.0.0.1', port: 0, backlog: 4_096 }, () => {
  process.send?.((server.address() as AddressInfo).port);
});
process.once('disconnect', () => process.exit(0));
