import { bytesFromText, describeEncoding, type TextEncoding } from '../text-encoding.ts';

/** One line of a transaction's input. */
export type TransactionOperation =
  | { readonly type: 'put'; readonly key: Uint8Array; readonly value: Uint8Array }
  | { readonly type: 'delete' | 'get'; readonly key: Uint8Array }
  /** Without a value: the key is expected to be absent. */
  | { readonly type: 'expect'; readonly key: Uint8Array; readonly value: Uint8Array | undefined };

/** A parsed line: an operation, nothing, or why it is neither. */
export type ParsedLine =
  | { readonly type: 'operation'; readonly operation: TransactionOperation }
  | { readonly type: 'empty' }
  | { readonly type: 'malformed'; readonly reason: string };

const usage = 'expected put KEY VALUE, delete KEY, get KEY or expect KEY [VALUE]';

/**
 * Reads `put KEY VALUE`, `delete KEY`, `get KEY` or `expect KEY [VALUE]`. The value is the rest of the line; a key or value that begins
 * with a double quote is a JSON string, for what has spaces or ends of lines. Empty lines and those that begin with `#` say nothing.
 */
export function parseOperation(line: string, encoding: TextEncoding): ParsedLine {
  const text = line.trim();
  if (text === '' || text.startsWith('#')) return { type: 'empty' };
  const [, word = '', rest = ''] = /^(\S+)\s*(.*)$/s.exec(text) ?? [];
  const verb = word.toLowerCase();
  if (verb !== 'put' && verb !== 'delete' && verb !== 'get' && verb !== 'expect') return malformed(usage);
  const words = splitWords(rest);
  if (words === undefined) return malformed('a double quote begins a JSON string, which does not end well here');
  const [keyText, valueText] = words;
  const key = keyText === undefined ? undefined : bytesFromText(keyText, encoding);
  const value = valueText === undefined ? undefined : bytesFromText(valueText, encoding);
  if (keyText === undefined || keyText === '') return malformed(usage);
  if (key === undefined || (valueText !== undefined && value === undefined)) {
    return malformed(`keys and values must be ${describeEncoding(encoding)}`);
  }
  if (verb === 'expect') return { type: 'operation', operation: { type: verb, key, value } };
  if ((verb === 'put') !== (value !== undefined)) return malformed(usage);
  return {
    type: 'operation',
    operation: value === undefined ? { type: verb as 'get', key } : { type: 'put', key, value },
  };
}

/** A key, which may be a tuple with spaces behind its commas, and what follows it; `undefined` for a quote that is not closed. */
function splitWords(text: string): readonly [(string | undefined)?, (string | undefined)?] | undefined {
  if (text === '') return [];
  const [, first = '', rest = ''] =
    /^("(?:[^"\\]|\\.)*"|\[(?:"(?:[^"\\]|\\.)*"|, +|[^"\]\s])*\]|[^"\s]\S*)(?:\s+(.*))?$/s.exec(text) ?? [];
  if (first === '') return undefined;
  const key = unquote(first);
  const value = rest === '' ? undefined : unquote(rest);
  return key === undefined || (rest !== '' && value === undefined) ? undefined : [key, value];
}

function unquote(text: string): string | undefined {
  if (!text.startsWith('"')) return text;
  try {
    return JSON.parse(text) as string;
  } catch {
    return undefined;
  }
}

function malformed(reason: string): ParsedLine {
  return { type: 'malformed', reason };
}
