import { type KeyRange, prefixRange } from '../backend/key-value.ts';

/** What follows an instance's key in the key that marks its maintenance. */
export const maintenanceSuffix = '/maintenance';

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8');

/**
 * Where instances are in the backend: `PREFIX/NAME/INSTANCE`. Neither part has a `/`, so that no service's keys lie among
 * another's. The key `PREFIX/NAME/INSTANCE/maintenance` marks an instance in maintenance. It has no lease, and so outlasts the record.
 */
export class ServiceLayout {
  readonly #prefix: string;

  constructor(keyPrefix: string) {
    this.#prefix = `${keyPrefix}/`;
  }

  instanceKey(name: string, instanceId: string): Uint8Array {
    return encoder.encode(`${this.#prefix}${name}/${instanceId}`);
  }

  maintenanceKey(name: string, instanceId: string): Uint8Array {
    return this.instanceKey(name, instanceId + maintenanceSuffix);
  }

  /** All instances of a service. */
  serviceRange(name: string): Required<KeyRange> {
    return prefixRange(encoder.encode(`${this.#prefix}${name}/`)) as Required<KeyRange>;
  }

  /** All instances of all services. */
  get range(): Required<KeyRange> {
    return prefixRange(encoder.encode(this.#prefix)) as Required<KeyRange>;
  }

  /** The part of a key after the service's name: the id of an instance, or any text that another tool wrote there. */
  withinService(name: string, key: Uint8Array): string {
    return decoder.decode(key).slice(this.#prefix.length + name.length + 1);
  }

  /** Service and instance of a key; undefined for one that another tool made. */
  parse(key: Uint8Array): { readonly name: string; readonly instanceId: string } | undefined {
    const parts = decoder.decode(key).slice(this.#prefix.length).split('/');
    const [name, instanceId] = parts;
    return parts.length === 2 && name && instanceId ? { name, instanceId } : undefined;
  }
}
