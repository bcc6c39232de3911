/** A connection that takes calls until it ends. */
export interface Standing {
  readonly isOpen: boolean;
}

/** A connection that is made when it is needed, and again after it has ended. All callers share one attempt. */
export class Redialled<Made extends Standing> {
  readonly #connect: () => Promise<Made>;
  #made: Made | undefined;
  #connecting: Promise<Made> | undefined;

  constructor(connect: () => Promise<Made>) {
    this.#connect = connect;
  }

  /** The connection, if it is open. */
  get standing(): Made | undefined {
    return this.#made?.isOpen === true ? this.#made : undefined;
  }

  /** Resolves with a connection that was open a moment ago, and rejects if the attempt fails. */
  get(): Promise<Made> {
    const { standing } = this;
    if (standing !== undefined) return Promise.resolve(standing);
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
