/** A key with its value. */
export interface Entry<Value, Key = string> {
  readonly key: Key;
  readonly value: Value;
  /** Names the write that made the value. Versions have one length, and the later write has the greater one. */
  readonly version: string;
  readonly expiresAt?: Date;
}
