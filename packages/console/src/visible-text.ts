/** A text with escapes for the characters that change the direction of writing, with which one text can look like another. */
export function visibleText(text: string): string {
  return text.replace(/\p{Bidi_Control}/gu, (sign) => `\\u${sign.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
