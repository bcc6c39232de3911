// The way to systemd's NOTIFY_SOCKET, a Unix datagram socket (sd_notify(3)). Node has no such sockets, and by default systemd takes messages
// from a service's main process alone. The command `systemd-notify` can speak for that process only if it runs as root. So this process
// calls the C library itself, through the prebuilt addon ffi-rs; the command serves where that addon cannot be loaded.
import { execFile } from 'node:child_process';
import { closeSync } from 'node:fs';
import { endianness } from 'node:os';
import { promisify } from 'node:util';
import { type CLibrary, loadCLibrary } from './c-library.ts';

/** Sends one message, whose lines are assignments such as `READY=1`. */
export type Notify = (lines: readonly string[]) => Promise<void>;

// Linux's constants, which are the same on all processors that the addon is built for.
const [unixFamily, datagramType, dontWait] = [1, 2, 0x40];
const maxPathBytes = 107;

/** The sender for a value of NOTIFY_SOCKET: a path, or `@` and an abstract name. */
export function notifierOf(name: string): Notify {
  const library = loadCLibrary();
  if (library !== undefined)
    return async (lines) => sendDatagram(library, socketAddressOf(name), Buffer.from(lines.join('\n')));
  const options = { env: { ...process.env, NOTIFY_SOCKET: name }, timeout: 10_000 };
  return async (lines) => void (await promisify(execFile)('systemd-notify', lines, options));
}

/** A `sockaddr_un`. An abstract name begins with a zero byte, and ends where the address ends. */
function socketAddressOf(name: string): Buffer {
  if (!/^[/@]/.test(name) || Buffer.byteLength(name) > maxPathBytes) {
    throw new Error(`expected an absolute path or @name, of ${maxPathBytes} bytes at most`);
  }
  const family = endianness() === 'LE' ? [unixFamily, 0] : [0, unixFamily];
  return Buffer.concat([Buffer.from(family), Buffer.from(name.replace(/^@/, '\0'))]);
}

function sendDatagram(call: CLibrary, address: Buffer, message: Buffer): void {
  const socket = call('socket', ['int', 'int', 'int'], [unixFamily, datagramType, 0]);
  try {
    call(
      'sendto',
      ['int', 'bytes', 'size', 'int', 'bytes', 'int'],
      [socket, message, message.length, dontWait, address, address.length],
    );
  } finally {
    closeSync(socket);
  }
}
