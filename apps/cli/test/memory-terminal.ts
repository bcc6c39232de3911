import type { Terminal } from '../src/terminal.ts';
import { TerminalFilter } from '../src/terminal-filter.ts';

/** A terminal that keeps what is written to it. */
export class MemoryTerminal implements Terminal {
  isInputTty = false;
  isOutputTty = false;
  isErrorTty = false;
  columns = 100;
  rows = 40;
  readonly resizeListeners = new Set<() => void>();
  input: AsyncIterable<Uint8Array> = (async function* () {})();
  readonly chunks: Buffer[] = [];
  errors = '';
  readonly #outputFilter = new TerminalFilter();
  readonly #errorFilter = new TerminalFilter();

  get output(): string {
    return Buffer.concat(this.chunks).toString('utf8');
  }

  async write(chunk: string | Uint8Array): Promise<void> {
    this.chunks.push(Buffer.from((this.isOutputTty ? this.#outputFilter.clean(chunk) : chunk) as Uint8Array));
  }

  onResize(listener: () => void): () => void {
    this.resizeListeners.add(listener);
    return () => void this.resizeListeners.delete(listener);
  }

  async flush(): Promise<void> {}

  writeError(text: string): void {
    this.errors += this.isErrorTty ? this.#errorFilter.clean(text) : text;
  }

  style(_stream: 'output' | 'error', _style: unknown, text: string): string {
    return text;
  }

  /** What somebody types when asked for a secret. */
  secret: string | undefined;

  async askSecret(question: string): Promise<string | undefined> {
    this.writeError(question);
    return this.secret;
  }

  erase(): string {
    return '';
  }

  /** What is read from standard input. */
  type(...chunks: readonly (string | Uint8Array)[]): void {
    this.input = (async function* () {
      for (const chunk of chunks) yield Buffer.from(chunk as Uint8Array);
    })();
  }
}
