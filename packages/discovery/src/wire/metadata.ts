import { ParameterError } from './parameters.ts';

/** The metadata of an instance: string keys and values. */
export type Metadata = Readonly<Record<string, string>>;

/** Texts and numbers of JSON. */
const tokens = /"(?:[^"\\]|\\.)*"|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

/**
 * Reads metadata from the JSON text of an object. Numbers and booleans become text, as existing clients send them.
 *
 * @throws {ParameterError} for anything else: a silent conversion would surprise the sender.
 */
export function parseMetadata(text: string): Metadata {
  if (text === '') return {};
  let parsed: unknown;
  try {
    parsed = JSON.parse(withExactIntegers(text));
  } catch (cause) {
    throw new ParameterError('metadata is not valid JSON', { cause });
  }
  if (typeof parsed !== 'object' || parsed === null || Array.isArray(parsed)) {
    throw new ParameterError('metadata is not a JSON object');
  }
  return Object.fromEntries(Object.entries(parsed).map(([key, value]) => [key, textOf(key, value)]));
}

/** Puts long integers into quotes, since JavaScript's numbers would round them. */
function withExactIntegers(text: string): string {
  if (!/\d{16}/.test(text)) return text;
  return text.replace(tokens, (token) => (/^-?\d{16,}$/.test(token) ? `"${token}"` : token));
}

function textOf(key: string, value: unknown): string {
  if (typeof value === 'string') return value;
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  throw new ParameterError(`metadata ${JSON.stringify(key.slice(0, 60))} is not a string, number or boolean`);
}
