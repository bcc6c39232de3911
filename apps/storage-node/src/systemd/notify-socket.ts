// The way to systemd's NOTIFY_SOCKET, a Unix datagram socket (sd_notify(3)). Node has no such sockets, and by default systemd takes messages
// from a service's main process alone. The command `systemd-notify` can speak for that process only if it runs as root. So this process
// calls the C library itself, through the prebuilt addon ffi-rs; the command serves where that addon cannot be loaded.
import { execFile } from 'node:child_process';
import { closeSync } from 'node:fs';
import { createRequire } from 'node:module';
import { endianness } from 'node:os';
import { promisify } from 'node:util';

/** Sends one message, whose lines are assignments such as `READY=1`. */
export type Notify = (lines: readonly string[]) => Promise<void>;

/** The part of ffi-rs that is used. */
interface ForeignFunctions {
  readonly DataType: Readonly<Record<'I32' | 'U64' | 'U8Array', number>>;
  open(options: { library: string; path: string }): void;
  load(call: object): { readonly value: number; readonly errnoMessage: string };
}

// Linux's constants, which are the same on all processors that the addon is built for.
const [unixFamily, datagramType, dontWait] = [1, 2, 0x40];
const maxPathBytes = 107;

/**
 * The sender for a value of NOTIFY_SOCKET: a path, or `@` and an abstract name. Call it before sockets are open: the addon's loader asks for
 * Node's diagnostic report, which looks up the name of every connected address.
 */
export function notifierOf(name: string): Notify {
  try {
    const ffi = createRequire(import.meta.url)('ffi-rs') as ForeignFunctions;
    // An empty path stands for the running program and its libraries.
    ffi.open({ library: 'self', path: '' });
    return async (lines) => sendDatagram(ffi, socketAddressOf(name), Buffer.from(lines.join('\n')));
  } catch {
    const options = { env: { ...process.env, NOTIFY_SOCKET: name }, timeout: 10_000 };
    return async (lines) => void (await promisify(execFile)('systemd-notify', lines, options));
  }
}

/** A `sockaddr_un`. An abstract name begins with a zero byte, and ends where the address ends. */
function socketAddressOf(name: string): Buffer {
  if (!/^[/@]/.test(name) || Buffer.byteLength(name) > maxPathBytes) {
    throw new Error(`expected an absolute path or @name, of ${maxPathBytes} bytes at most`);
  }
  const family = endianness() === 'LE' ? [unixFamily, 0] : [0, unixFamily];
  return Buffer.concat([Buffer.from(family), Buffer.from(name.replace(/^@/, '\0'))]);
}

function sendDatagram(ffi: ForeignFunctions, address: Buffer, message: Buffer): void {
  const { I32, U64, U8Array } = ffi.DataType;
  const call = (funcName: string, paramsType: number[], paramsValue: unknown[]): number => {
    const { errnoMessage, value } = ffi.load({
      library: 'self',
      funcName,
      retType: I32,
      paramsType,
      paramsValue,
      errno: true,
    });
    if (value < 0) throw new Error(`${funcName}: ${errnoMessage}`);
    return value;
  };
  const socket = call('socket', [I32, I32, I32], [unixFamily, datagramType, 0]);
  try {
    const size = process.arch === 'arm' ? I32 : U64;
    call(
      'sendto',
      [I32, U8Array, size, I32, U8Array, I32],
      [socket, message, message.length, dontWait, address, address.length],
    );
  } finally {
    closeSync(socket);
  }
}
