import { appendFile, mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { flotillapb } from '@flotilla/protocol';
import { crc32c, type Logger, renameFile } from '@flotilla/runtime';

/**
 * Keeps samples in two files of a directory, `current` and `previous`: when the first sample of `current` is as old as samples are
 * kept, it becomes `previous`, and what was `previous` is gone.
 *
 * A record is its length and its CRC32C, 4 bytes each, big-endian, and a `StoreHistoryResponse` with one sample. Nothing is synced,
 * as a lost minute of history is no loss; what follows a damaged record is left out.
 */
export class HistoryFile {
  readonly #directory: string;
  readonly #keptMs: number;
  readonly #logger: Logger;
  #firstAtMs: number | undefined;
  #writing: Promise<void> = Promise.resolve();
  #hasFailed = false;

  constructor(directory: string, keptMs: number, logger: Logger) {
    this.#directory = directory;
    this.#keptMs = keptMs;
    this.#logger = logger;
  }

  /** Reads the samples of earlier runs, the oldest first. A file that cannot be read counts as empty. */
  async read(): Promise<flotillapb.StoreHistoryResponse[]> {
    const previous = await this.#recordsOf('previous');
    const current = await this.#recordsOf('current');
    this.#firstAtMs = current[0] === undefined ? undefined : timeOf(current[0]);
    return [...previous, ...current];
  }

  /** Appends a sample in the background. A failed write loses history and is logged once. */
  append(sample: flotillapb.StoreHistoryResponse): void {
    this.#writing = this.#writing.then(async () => {
      try {
        await this.#append(sample);
        this.#hasFailed = false;
      } catch (error) {
        if (!this.#hasFailed) this.#logger.warn('the history of the console cannot be written', { error });
        this.#hasFailed = true;
      }
    });
  }

  /** Resolves when everything that was added is written. */
  async close(): Promise<void> {
    await this.#writing;
  }

  async #append(sample: flotillapb.StoreHistoryResponse): Promise<void> {
    const atMs = timeOf(sample);
    const current = join(this.#directory, 'current');
    if (this.#firstAtMs === undefined) await mkdir(this.#directory, { recursive: true, mode: 0o700 });
    else if (atMs - this.#firstAtMs >= this.#keptMs) {
      await renameFile(current, join(this.#directory, 'previous'));
      this.#firstAtMs = undefined;
    }
    const body = flotillapb.StoreHistoryResponse.encode(sample);
    const header = Buffer.alloc(8);
    header.writeUInt32BE(body.length, 0);
    header.writeUInt32BE(crc32c(Buffer.from(body)), 4);
    await appendFile(current, Buffer.concat([header, body]));
    this.#firstAtMs ??= atMs;
  }

  async #recordsOf(name: string): Promise<flotillapb.StoreHistoryResponse[]> {
    let bytes: Buffer;
    try {
      bytes = await readFile(join(this.#directory, name));
    } catch {
      return [];
    }
    const records: flotillapb.StoreHistoryResponse[] = [];
    for (let position = 0; position + 8 <= bytes.length;) {
      const end = position + 8 + bytes.readUInt32BE(position);
      const body = bytes.subarray(position + 8, end);
      if (end > bytes.length || crc32c(body) !== bytes.readUInt32BE(position + 4)) break;
      records.push(flotillapb.StoreHistoryResponse.decode(body));
      position = end;
    }
    return records;
  }
}

/** When a record's sample was taken. */
function timeOf({ traffic, heat }: flotillapb.StoreHistoryResponse): number {
  return traffic[0]?.atMs ?? heat[0]?.atMs ?? 0;
}
