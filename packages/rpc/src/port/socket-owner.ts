// Linux lists each TCP socket of a network namespace with the user who made it, so both ends of a local connection have a row:
//
//   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
//    7: 0100007F:D962 0100007F:1CF2 01 00000000:00000000 00:00000000 00000000  1000        0 14706 …
//
// The kernel walks all its sockets for a table, also those that were closed in the last minute. So the tables are read off the main thread,
// one reading at a time, and a reading serves all connections that were accepted before it began.
import { open } from 'node:fs/promises';
import { type Socket, SocketAddress } from 'node:net';
import { endianness } from 'node:os';
import { hasCode } from '@flotilla/runtime';

/**
 * Who has the other end of a connection.
 *
 * - a number: the id of that user.
 * - `closed`: no process holds that end any more. Its row then names root, whoever it has belonged to.
 * - `elsewhere`: that end is on another machine, or in another network namespace.
 * - `untold`: this system lists no sockets.
 */
export type SocketOwner = number | 'closed' | 'elsewhere' | 'untold';

/** The two ends of a connection, as the server sees them. */
export type Ends = Pick<Socket, 'localAddress' | 'localPort' | 'remoteAddress' | 'remotePort'>;

interface Question extends PromiseWithResolvers<SocketOwner> {
  /** The addresses of the wanted row. */
  readonly addresses: string;
  /** The ports of the wanted row, as the table writes them. */
  readonly ports: string;
  readingsLeft: number;
}

/** A table is no snapshot: a row can be passed over when its neighbour is removed meanwhile. */
const mostReadings = 3;
/**
 * A `read` gives at most the whole rows that fit a page of memory, and a `readv` goes on to its next buffer only after a full one. With
 * buffers below a page, one task of the thread pool therefore reads as many rows as all buffers hold: about 1,500.
 */
const bufferBytes = 3_584;
const buffersPerRead = 64;
const anyRow = /^ *\d+: /m;

/** Finds the users at the other ends of connections. */
export class SocketOwners {
  readonly #tables: readonly string[];
  #waiting: Question[] = [];
  #isReading = false;

  /** A socket of IPv6 is in the second table even if it has connected to an address of IPv4. */
  constructor(tables: readonly string[] = ['/proc/self/net/tcp', '/proc/self/net/tcp6']) {
    this.#tables = tables;
  }

  /** @throws when a table that exists cannot be read now, as without a free file descriptor. */
  ownerOf({ localAddress, localPort, remoteAddress, remotePort }: Ends): Promise<SocketOwner> {
    if (!localAddress || !localPort || !remoteAddress || !remotePort) return Promise.resolve('closed');
    const question = {
      ...Promise.withResolvers<SocketOwner>(),
      addresses: `${plain(remoteAddress)} ${plain(localAddress)}`,
      ports: `${hexOfPort(remotePort)} ${hexOfPort(localPort)}`,
      readingsLeft: mostReadings,
    };
    this.#waiting.push(question);
    if (!this.#isReading) void this.#answerAll();
    return question.promise;
  }

  async #answerAll(): Promise<void> {
    this.#isReading = true;
    while (this.#waiting.length > 0) {
      const questions = new Set(this.#waiting.splice(0));
      try {
        const hasRows = await this.#answer(questions);
        for (const question of questions) {
          question.readingsLeft -= 1;
          // The server's own sockets would be listed, so tables without any row tell nothing.
          if (!hasRows) question.resolve('untold');
          else if (question.readingsLeft === 0) question.resolve('elsewhere');
          else this.#waiting.push(question);
        }
      } catch (error) {
        for (const { reject } of questions) reject(error);
      }
    }
    this.#isReading = false;
  }

  /** Answers and removes the questions whose rows are found. Returns whether the tables had any row. */
  async #answer(questions: Set<Question>): Promise<boolean> {
    const byPorts = Map.groupBy(questions, ({ ports }) => ports);
    const ports = [...new Set(Array.from(questions, (question) => question.ports.slice(0, 4)))].join('|');
    const row = new RegExp(String.raw`: (\w+):(${ports}) (\w+):(\w+) \S+ \S+ \S+ \S+ +(\d+) +\S+ (\d+) `, 'g');
    let hasRows = false;
    for (const table of this.#tables) {
      for await (const text of piecesOf(table)) {
        hasRows ||= anyRow.test(text);
        for (const [, from = '', fromPort, to = '', toPort, uid, inode] of text.matchAll(row)) {
          for (const question of byPorts.get(`${fromPort} ${toPort}`) ?? []) {
            if (question.addresses !== `${addressOfHex(from)} ${addressOfHex(to)}`) continue;
            question.resolve(inode === '0' ? 'closed' : Number(uid));
            questions.delete(question);
          }
        }
        if (questions.size === 0) return true;
      }
    }
    return hasRows;
  }
}

/** The text of a table in pieces of whole rows; nothing where the system has no such table, or hides it. */
async function* piecesOf(path: string): AsyncGenerator<string> {
  await using file = await open(path).catch((error: unknown) => {
    if (!hasCode(error, 'ENOENT', 'EACCES', 'EPERM', 'ERR_ACCESS_DENIED')) throw error;
    return undefined;
  });
  if (file === undefined) return;
  const bytes = Buffer.allocUnsafe(buffersPerRead * bufferBytes);
  const buffers = Array.from({ length: buffersPerRead }, (_, at) =>
    bytes.subarray(at * bufferBytes, (at + 1) * bufferBytes),
  );
  for (let begun = ''; ;) {
    const { bytesRead } = await file.readv(buffers);
    if (bytesRead === 0) return;
    const text = begun + bytes.toString('latin1', 0, bytesRead);
    const end = text.lastIndexOf('\n') + 1;
    yield text.slice(0, end);
    begun = text.slice(end);
  }
}

function hexOfPort(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, '0');
}

/** A table writes an address as words of 32 bits, each in the machine's byte order. */
function addressOfHex(hex: string): string {
  const bytes = Buffer.from(hex, 'hex');
  if (endianness() === 'LE') bytes.swap32();
  if (bytes.length === 4) return bytes.join('.');
  const address = bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
  return plain(new SocketAddress({ address, family: 'ipv6' }).address);
}

/** An address without its zone, and an IPv4-mapped address as that of IPv4. */
function plain(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)|%.*$/g, '');
}
