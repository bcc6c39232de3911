/** A parser under test. */
export interface Target {
  /** Valid inputs, from which all others are made. */
  samples(): Promise<readonly Uint8Array[]> | readonly Uint8Array[];
  /** Returns a word for the outcome: a result or a refusal. Throws for anything else. An input with a new word is kept for further changes. */
  run(input: Buffer): Promise<string> | string;
}

/** The parsers that the fuzzer knows. */
export const targetNames = ['frames', 'http2', 'grpc-server', 'hpack', 'protobuf', 'json', 'bbolt', 'backup'] as const;

/** The name of a parser. */
export type TargetName = (typeof targetNames)[number];

/** The word for a refusal of one of the expected classes. Any other error is thrown again. */
export function refusal(error: unknown, ...expected: readonly (abstract new (...args: never[]) => Error)[]): string {
  if (!expected.some((type) => error instanceof type)) throw error;
  return (error as Error).message.replace(/\S*[\d/"']\S*/g, '').slice(0, 48);
}
