const pseudoHeaders = new Set([':method', ':scheme', ':path', ':authority']);
const connectionHeaders = new Set(['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade']);

/** A block of headers by their names; of a name that comes twice, the last value. */
export class RequestHeaders {
  /** All fields, in their order. */
  readonly fields: (readonly [name: string, value: string])[] = [];
  readonly #values = new Map<string, string>();
  #hasRegular = false;
  #isMalformed = false;

  get(name: string): string | undefined {
    return this.#values.get(name);
  }

  /** Whether the headers of a request break RFC 9113, 8.2 or 8.3. */
  get isMalformed(): boolean {
    return this.#isMalformed || !(this.get(':method') && this.get(':scheme') && this.get(':path'));
  }

  add(name: string, value: string): void {
    if (name.startsWith(':')) {
      this.#isMalformed ||= this.#hasRegular || !pseudoHeaders.has(name) || this.#values.has(name);
    } else {
      this.#hasRegular = true;
      this.#isMalformed ||=
        !/^[!-9;-@[-~]+$/.test(name) || connectionHeaders.has(name) || (name === 'te' && value !== 'trailers');
    }
    this.#isMalformed ||= /[\0\r\n]/.test(value);
    this.#values.set(name, value);
    this.fields.push([name, value]);
  }
}
