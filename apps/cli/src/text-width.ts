import stringWidth from 'string-width';

// These functions take text without styles. A style is applied last, because its escape sequences cannot be measured or cut.

/** Characters that are one column wide: the letters, digits and signs of which most texts are made. */
const plainText = /^[ -~¡-¬®-ÿ–…∞✓]*$/;

/** The columns that a text takes in a terminal. Most texts are plain, and their length is their width: measuring others takes long. */
export function widthOf(text: string): number {
  return plainText.test(text) ? text.length : stringWidth(text);
}

/** The text in at most `columns` columns. A longer text is cut between two characters and ends with an ellipsis. */
export function shortened(text: string, columns: number): string {
  return startOf(text, columns) === text ? text : `${startOf(text, columns - 1)}…`;
}

/** The pieces between which a line may break: each but the last ends with spaces or with the dash of a range. */
export function wordsOf(text: string): string[] {
  return text.split(/(?<=[ –])(?! )/);
}

/** The text in lines of at most `columns` columns. Lines break between words, and within a word only if the word is longer than a line. */
export function wrapped(text: string, columns: number): string[] {
  const lines: string[] = [];
  let line = '';
  for (const word of wordsOf(text)) {
    if (line !== '' && widthOf(`${line}${word}`.trimEnd()) > columns) {
      lines.push(line.trimEnd());
      line = '';
    }
    line += word;
    for (let start = startOf(line, columns); start.length < line.trimEnd().length; start = startOf(line, columns)) {
      lines.push(start);
      line = line.slice(start.length);
    }
  }
  return [...lines, line.trimEnd()];
}

let segmenter: Intl.Segmenter | undefined;

/** The characters at the start of a text that fit into `columns`, but at least one. */
function startOf(text: string, columns: number): string {
  if (plainText.test(text.slice(0, columns + 1))) return text.slice(0, Math.max(columns, 1));
  segmenter ??= new Intl.Segmenter();
  let width = 0;
  for (const { segment, index } of segmenter.segment(text)) {
    width += widthOf(segment);
    if (width > columns && index > 0) return text.slice(0, index);
  }
  return text;
}
