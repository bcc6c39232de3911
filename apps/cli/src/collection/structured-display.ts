import type { InCollection } from './collection-option.ts';

/** The text of a structured value, on one line unless a width is given; `undefined` for any other value. */
export type StructuredDisplay = (value: Uint8Array, width?: number) => string | undefined;

/** Only collections have structured values, so that a command on raw keys does not load their decoder. */
export async function structuredDisplay(args: InCollection): Promise<StructuredDisplay> {
  return args.in === undefined ? () => undefined : (await import('@flotilla/transaction')).structuredText;
}

/** Adds the text of a structured value to a line of `jsonPair`, which keeps the exact bytes. */
export function withStructured(line: string, text: string | undefined): string {
  return text === undefined ? line : `${line.slice(0, -1)},"structured":${JSON.stringify(text)}}`;
}
