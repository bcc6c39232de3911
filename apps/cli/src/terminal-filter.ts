import { randomInt } from 'node:crypto';
import { StringDecoder } from 'node:string_decoder';

/** The character shown in place of a control character. */
const replacement = '\u{fffd}';

/** The characters that a terminal would interpret, apart from tab and line feed. */
const control = /(?![\t\n])[\p{Cc}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu;

/** Text without styles as the filter will show it, for whatever has to measure it first. */
export function shownText(text: string): string {
  return text.replace(control, replacement);
}

/** The filter's state. It is created when a terminal gets its first text, since pipes and files need none of it. */
interface Marking {
  /** Tells this process's own control sequences from all others: one more parameter, which no stored text can know. */
  readonly mark: string;
  /** Matches the characters that a terminal would interpret. */
  readonly obeyed: RegExp;
}

let made: Marking | undefined;

function marking(): Marking {
  if (made !== undefined) return made;
  const mark = String(randomInt(100_000_000, 1_000_000_000));
  const obeyed = new RegExp(`\\x1b\\[([\\d;]*);${mark}([A-Za-z])|\\r(?=\\n)|${control.source}`, 'gu');
  made = { mark, obeyed };
  return made;
}

/**
 * The one filter of everything that is printed to a terminal.
 *
 * Stored text may hold control characters, which move the cursor, clear the screen or type answers, and bidirectional marks, which
 * show text in another order than it has. Each is shown as U+FFFD. Tabs and line ends pass, and so do the program's own sequences.
 * Each stream has a filter of its own.
 */
export class TerminalFilter {
  readonly #decoder = new StringDecoder('utf8');

  /** Returns text that is safe to print. Bytes may end in the middle of a character, which the next ones complete. */
  clean(chunk: string | Uint8Array): string {
    const text = typeof chunk === 'string' ? `${this.#decoder.end()}${chunk}` : this.#decoder.write(Buffer.from(chunk));
    return text.replace(marking().obeyed, (found: string, parameters?: string, final?: string) => {
      if (final !== undefined) return `\u001b[${parameters}${final}`;
      return found === '\r' ? '' : replacement;
    });
  }
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: control sequences begin with one.
const ownSequence = /\u001b\[([\d;]*)([A-Za-z])/g;

/** Marks the control sequences of `text`, which this program has made, so that the filter lets them pass. */
export function ownSequences(text: string): string {
  const { mark } = marking();
  return text.replace(ownSequence, (_all, parameters: string, final: string) => {
    return `\u001b[${parameters === '' ? '0' : parameters};${mark}${final}`;
  });
}
