// Addresses as `host:port`, with an IPv6 host in brackets.

/** The port of an address; NaN when the text is no address. */
export function portOf(address: string): number {
  return Number(/^(?:[^\s:/[\]]+|\[[0-9a-fA-F:.]+\]):(\d{1,5})$/.exec(address)?.[1]);
}

/** The host of an address, an IPv6 host without its brackets; empty when there is none. */
export function hostOf(address: string): string {
  return address.slice(0, Math.max(0, address.lastIndexOf(':'))).replace(/^\[(.*)\]$/, '$1');
}

/** Whether a text is an address that can be connected to: its port is not 0. */
export function isDialable(address: string): boolean {
  const port = portOf(address);
  return port >= 1 && port <= 65_535;
}

/** Whether a host, without brackets, can be reached from this machine alone. */
export function isLoopback(host: string): boolean {
  return /^(localhost|::1|(::ffff:)?127(\.\d{1,3}){3})$/.test(host);
}
