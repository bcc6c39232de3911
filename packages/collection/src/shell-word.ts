/** A text as one word of a command that a message names. Neither a shell nor a terminal acts on anything in the word. */
export function shellWord(text: string): string {
  if (/^[\w:./-]+$/.test(text)) return text;
  if (!/\p{Cc}/u.test(text)) return `'${text.replaceAll("'", "'\\''")}'`;
  const escaped = (character: string) => Buffer.from(character).toString('hex').replace(/../g, '\\x$&');
  return `$'${text.replace(/[\p{Cc}'\\]/gu, escaped)}'`;
}
