/** Something that knows addresses of a cluster's processes. */
export interface AddressSource {
  readonly known: () => Iterable<string>;
  /** Asks the cluster for newer addresses. Never rejects. */
  readonly refresh?: (() => Promise<void>) | undefined;
}

/** The addresses of the nodes and schedulers of one cluster, as far as this process knows them: its possible relays, and what it relays to. */
export class ClusterAddresses {
  /** The address at which the others reach this process, once it listens. */
  own: string | undefined;
  readonly #sources = new Set<AddressSource>();
  #refreshing: Promise<unknown> | undefined;

  get all(): readonly string[] {
    return [...new Set([...this.#sources].flatMap(({ known }) => [...known()]))];
  }

  /** Uses a source until the returned function is called. */
  add(source: AddressSource): () => void {
    this.#sources.add(source);
    return () => void this.#sources.delete(source);
  }

  /** An unknown address may be that of a node which has just joined, so the cluster is asked; one request at a time. */
  async includes(address: string): Promise<boolean> {
    if (this.all.includes(address)) return true;
    this.#refreshing ??= Promise.all([...this.#sources].map(({ refresh }) => refresh?.())).finally(() => {
      this.#refreshing = undefined;
    });
    await this.#refreshing;
    return this.all.includes(address);
  }
}
