/** A plain HTTP page: body, content type and status. */
export interface Page {
  readonly status: number;
  readonly type: string;
  readonly text: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** A page at its path. It holds no data, so on a port without certificates every user of the machine may ask for it. */
export interface ServedPage {
  /** Whether the page says nothing of the cluster but how it is, so that probes may ask without a permission and under any name. */
  readonly isOpen: boolean;
  show(query: URLSearchParams): Promise<Page>;
}

/** Pages by path. */
export type Pages = Readonly<Record<string, ServedPage>>;

/** A page with a value as JSON. */
export function jsonPage(status: number, value: unknown): Page {
  return { status, type: 'application/json', text: JSON.stringify(value) };
}
