/** A connection that takes calls until it ends. */
export interface OpenConnection {
  readonly isOpen: boolean;
}

/** A connection that is made when it is needed, and again after it has ended. All callers share one attempt. */
export class Redialled<Made extends OpenConnection> {
  readonly #connect: () => Promise<Made>;
  #made: Made | undefined;
  #connecting: Promise<Made> | undefined;

  constructor(connect: () => Promise<Made>) {
    this.#connect = connect;
  }

  /** The connection, if it is open. */
  get current(): Made | undefined {
    return this.#made?.isOpen === true ? this.#made : undefined;
  }

  /** Resolves with a connection that was open a moment ago, and rejects if the attempt fails. */
  get(): Promise<Made> {
    const { current } = this;
    if (current !== undefined) return Promise.resolve(current);
    this.#connecting ??= this.#connect()
      .then((made) => {
        this.#made = made;
        return made;
      })
      .finally(() => {
        this.#connecting = undefined;
      });
    return this.#connecting;
  }
}
