/** A line on its way out. */
interface Piece {
  readonly bytes: Buffer;
  /** Set in the line that tells of dropped lines: how many it tells of. */
  readonly tellsOf?: number;
}

const lineEnd = Buffer.from('\n');

/**
 * The log lines that are not written yet. Beyond a bound the oldest are dropped, because the newest tell why a process ends.
 *
 * Invariant: every line is written whole or counted as dropped, and the count is told at the place of the gap.
 */
export class LogBacklog {
  /** Makes the line that tells of dropped lines, in the format of the log. */
  noticeOf: (count: number) => string = (count) => `${count} log lines were dropped\n`;
  readonly #maxLength: number;
  /** The lines from `#first` on are waiting. */
  #lines: string[] = [];
  #first = 0;
  #length = 0;
  /** The lines that `next` has handed out. They are no longer dropped to make room. */
  #begun: Piece[] = [];
  #writtenBytes = 0;
  #isLineOpen = false;
  #dropped = 0;
  #untold = 0;

  /** `maxLength` counts characters. The newest line is kept whatever its length. */
  constructor(maxLength: number) {
    this.#maxLength = maxLength;
  }

  get dropped(): number {
    return this.#dropped;
  }

  get isEmpty(): boolean {
    return this.#begun.length === 0 && this.#first === this.#lines.length;
  }

  add(line: string): void {
    this.#lines.push(line);
    this.#length += line.length;
    this.cutTo(this.#maxLength);
  }

  /** Drops the oldest lines until the others have at most `length` characters. */
  cutTo(length: number): void {
    while (this.#length > length && this.#lines.length - this.#first > 1) {
      this.#shift();
      this.#dropped += 1;
      this.#untold += 1;
    }
  }

  /** The bytes to write next: what is left of the last write, or else as many lines as fit into `maxLength`, and at least one. */
  next(maxLength: number): Buffer {
    if (this.#begun.length === 0) this.#begin(maxLength);
    return Buffer.concat(this.#begun.map(({ bytes }) => bytes)).subarray(this.#writtenBytes);
  }

  /** So many of the bytes of `next` are written. */
  wrote(count: number): void {
    this.#writtenBytes += count;
    const open = this.#begun.findIndex(({ bytes }) => {
      if (bytes.length > this.#writtenBytes) return true;
      this.#writtenBytes -= bytes.length;
      return false;
    });
    this.#begun = open < 0 ? [] : this.#begun.slice(open);
    if (count > 0) this.#isLineOpen = this.#writtenBytes > 0;
  }

  /** The bytes of `next` cannot be written, as on a full disk or when the reader has gone. */
  failed(): void {
    for (const { tellsOf } of this.#begun) {
      this.#untold += tellsOf ?? 1;
      if (tellsOf === undefined) this.#dropped += 1;
    }
    this.#begun = [];
    this.#writtenBytes = 0;
  }

  #begin(maxLength: number): void {
    if (this.#untold > 0) {
      const notice = Buffer.from(this.noticeOf(this.#untold));
      this.#begun.push({ bytes: this.#isLineOpen ? Buffer.concat([lineEnd, notice]) : notice, tellsOf: this.#untold });
      this.#untold = 0;
    }
    let length = 0;
    do {
      const line = this.#shift();
      length += line.length;
      this.#begun.push({ bytes: Buffer.from(line) });
    } while (length + (this.#lines[this.#first]?.length ?? Number.POSITIVE_INFINITY) <= maxLength);
  }

  #shift(): string {
    const line = this.#lines[this.#first] ?? '';
    this.#first += 1;
    this.#length -= line.length;
    if (2 * this.#first >= this.#lines.length) {
      this.#lines = this.#lines.slice(this.#first);
      this.#first = 0;
    }
    return line;
  }
}
