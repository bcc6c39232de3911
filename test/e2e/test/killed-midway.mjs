// Loaded with `node --import`, this kills the process hard at its first write after KILLED_AFTER_BYTES bytes have gone to files and sockets.
// A test that sent the signal itself would race with the end of the program.
import { open } from 'node:fs/promises';
import { Socket } from 'node:net';

let bytesLeft = Number(process.env.KILLED_AFTER_BYTES);

function count(prototype, name) {
  const write = prototype[name];
  prototype[name] = function (chunk, ...rest) {
    if (bytesLeft <= 0) process.kill(process.pid, 'SIGKILL');
    bytesLeft -= chunk.length;
    return write.call(this, chunk, ...rest);
  };
}

const file = await open(new URL(import.meta.url));
count(Object.getPrototypeOf(file), 'appendFile');
await file.close();
count(Socket.prototype, 'write');
