// Bytes of users as text: what is no text is shown, and taken, as hexadecimal digits.

/** A format in which bytes are displayed and edited. */
export type ByteFormat = 'text' | 'json' | 'hex';

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const deepestIndent = 20;
const encoder = new TextEncoder();

/** The bytes of a base64 text. */
export function fromBase64(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

/** Bytes as base64. */
export function toBase64(bytes: Uint8Array): string {
  let binary = '';
  for (let start = 0; start < bytes.length; start += 32_768) {
    binary += String.fromCharCode(...bytes.subarray(start, start + 32_768));
  }
  return btoa(binary);
}

/** Decodes bytes as text; `undefined` when they are not valid UTF-8 or contain unprintable characters. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    const text = decoder.decode(bytes);
    return /[^\P{Cc}\t\n\r]/u.test(text) ? undefined : text;
  } catch {
    return undefined;
  }
}

/** Bytes as hexadecimal digits. */
export function hexOf(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Formats bytes for a list: as text if they are printable, else as hexadecimal digits after `0x`. */
export function labelOf(bytes: Uint8Array): string {
  return textOf(bytes) ?? `0x${hexOf(bytes)}`;
}

/** Formats the beginning of a longer value, which may end in the middle of a character. */
export function labelOfBeginning(bytes: Uint8Array): string {
  const texts = [0, 1, 2, 3].map((cut) => textOf(bytes.subarray(0, bytes.length - cut)));
  return `${texts.find((text) => text !== undefined) ?? labelOf(bytes)}…`;
}

/** The format in which bytes are best read. */
export function formatOf(bytes: Uint8Array): ByteFormat {
  const text = textOf(bytes);
  if (text === undefined) return 'hex';
  return /^\s*[{[]/.test(text) && isJson(text) ? 'json' : 'text';
}

/** Formats bytes for editing; JSON gets a line for each field. @throws {Error} when the bytes have no form as text. */
export function write(bytes: Uint8Array, format: ByteFormat): string {
  if (format === 'hex') return hexOf(bytes);
  const text = textOf(bytes);
  if (text === undefined) throw new Error('This value is not printable text, so it can only be shown as hex.');
  return format === 'json' && isJson(text) ? indent(text) : text;
}

/** Changes only the white space of valid JSON. Parsing and printing it would round numbers and reorder fields. */
function indent(json: string): string {
  let depth = 0;
  const newLine = (step: number): string => {
    depth += step;
    return `\n${'  '.repeat(Math.min(depth, deepestIndent))}`;
  };
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === '{' || token === '[') return token + newLine(1);
    if (token === '}' || token === ']') return newLine(-1) + token;
    if (token === ',') return token + newLine(0);
    return token === ':' ? ': ' : token.trim();
  });
}

/** Parses typed input into bytes. @throws {Error} with a message that says what is wrong with the input. */
export function read(typed: string, format: ByteFormat): Uint8Array {
  if (format === 'hex') {
    const digits = typed.replace(/\s|^0x/g, '');
    if (!/^([0-9a-f]{2})*$/i.test(digits)) throw new Error('This is not an even number of hexadecimal digits.');
    return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
  }
  try {
    if (format === 'json') JSON.parse(typed);
  } catch (cause) {
    throw new Error(`This value is not JSON: ${(cause as Error).message}.`, { cause });
  }
  return encoder.encode(typed);
}

/** Whether bytes are a JSON text. */
export function holdsJson(bytes: Uint8Array): boolean {
  return isJson(textOf(bytes) ?? '');
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
