import { close as closeFile, constants, createReadStream, fstat, open as openFile, read as readFile } from 'node:fs';
import { Socket } from 'node:net';
import { promisify } from 'node:util';

// Descriptors rather than file handles: a pipe's goes to a socket, which closes it by itself.
const [open, read, close, stat] = [promisify(openFile), promisify(readFile), promisify(closeFile), promisify(fstat)];

/** An input of `load`: a file, or something that can be read only once. It is opened once, and closed by its owner. */
export interface LoadInput {
  /** The input's name in messages. For a file this is its path. */
  readonly name: string;
  /** Whether the input can be read again from an offset. */
  readonly isResumable: boolean;
  /** Size when the load began; `undefined` when it is not known. */
  readonly totalBytes: number | undefined;
  /** The first bytes, enough to tell encoding and format; all of them where the input is shorter. */
  sample(): Promise<Uint8Array>;
  /** Bytes from `offset` on, which is 0 for what can be read only once. */
  read(offset: number): AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

const readBytes = 256 * 1024;
const sampleBytes = 64 * 1024;

/** Something that can be read only once, such as standard input. */
export function streamInput(name: string, stream: AsyncIterable<Uint8Array>, close = async () => {}): LoadInput {
  const chunks = stream[Symbol.asyncIterator]();
  const seen: Uint8Array[] = [];
  return {
    name,
    isResumable: false,
    totalBytes: undefined,
    sample: async () => {
      // The first line is enough to go on with, so that records written by hand do not wait for many others.
      while (!isEnough(seen)) {
        const next = await chunks.next();
        if (next.done === true) break;
        seen.push(next.value);
      }
      return Buffer.concat(seen);
    },
    async *read() {
      yield* seen.splice(0);
      for (let next = await chunks.next(); next.done !== true; next = await chunks.next()) yield next.value;
    },
    close,
  };
}

/**
 * A file as an input; rejects when it cannot be read. A pipe or device is read once, from wherever it stands.
 *
 * @param interrupt Ends the wait for whoever is to write to a named pipe.
 */
export async function fileInput(path: string, interrupt: AbortSignal): Promise<LoadInput> {
  const file = await openToRead(path, interrupt);
  try {
    const stats = await stat(file);
    if (stats.isDirectory()) throw Object.assign(new Error('it is a directory'), { code: 'EISDIR' });
    if (stats.isFile()) return regularInput(path, file, stats.size);
    if (stats.isFIFO() || stats.isSocket()) return pipeInput(path, file);
    return streamInput(path, createReadStream(path, { fd: file, autoClose: false }), () => close(file));
  } catch (error) {
    await close(file);
    throw error;
  }
}

/** Opening a named pipe waits for its writer, in a thread that cannot be told to stop. Another writer, for a moment, ends the wait. */
async function openToRead(path: string, interrupt: AbortSignal): Promise<number> {
  interrupt.throwIfAborted();
  const opening = open(path, 'r');
  // Looked at again and again: the thread may not have come to wait yet when the interruption comes.
  const looking = setInterval(() => {
    if (!interrupt.aborted) return;
    void open(path, constants.O_WRONLY | constants.O_NONBLOCK).then(
      (writer) => close(writer),
      () => {},
    );
  }, 50);
  try {
    const file = await opening;
    if (interrupt.aborted) await close(file);
    interrupt.throwIfAborted();
    return file;
  } finally {
    clearInterval(looking);
  }
}

/** Read by a socket, which waits without a thread, so that the process can end while nothing comes. */
function pipeInput(path: string, file: number): LoadInput {
  const socket = new Socket({ fd: file, readable: true, writable: false });
  return streamInput(path, socket, async () => void socket.destroy());
}

function regularInput(path: string, file: number, size: number): LoadInput {
  return {
    name: path,
    isResumable: true,
    totalBytes: size,
    sample: async () => {
      const { buffer, bytesRead } = await read(file, Buffer.alloc(sampleBytes), 0, sampleBytes, 0);
      return buffer.subarray(0, bytesRead);
    },
    read: (offset) => readFrom(file, offset),
    close: () => close(file),
  };
}

async function* readFrom(file: number, offset: number): AsyncGenerator<Uint8Array> {
  for (let position = offset; ;) {
    const { buffer, bytesRead } = await read(file, Buffer.allocUnsafe(readBytes), 0, readBytes, position);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
    position += bytesRead;
  }
}

/** Whether the pieces hold a line with something in it, or are long enough anyway. */
function isEnough(pieces: readonly Uint8Array[]): boolean {
  const bytes = Buffer.concat(pieces);
  return bytes.length >= sampleBytes || /\S[^\r\n]*[\r\n]/.test(bytes.toString('latin1'));
}
