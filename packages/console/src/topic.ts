/** Something that pages show live. */
export interface Topic {
  /** The interval between reads while the topic has viewers. */
  readonly intervalMs: () => number;
  /** Reads the current value. */
  readonly read: (signal: AbortSignal) => Promise<unknown>;
  /**
   * Builds the event for a viewer who has seen `before` (or nothing yet); `undefined` when there is no news. By default the event is the
   * value itself.
   */
  readonly tell?: ((value: unknown, before: unknown) => unknown) | undefined;
}
