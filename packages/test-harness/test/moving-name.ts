import dns from 'node:dns';
import { onTestFinished, vi } from 'vitest';

/** Has names that end in `.test` lead to `addressOf()`, until the test ends. */
export function resolveTestNames(addressOf: () => string): void {
  const { lookup } = dns;
  const spy = vi.spyOn(dns, 'lookup').mockImplementation(((
    name: string,
    options: dns.LookupOptions,
    done: (...result: unknown[]) => void,
  ) => {
    if (!name.endsWith('.test'))
      return done === undefined ? lookup(name, options as never) : lookup(name, options, done);
    setImmediate(() => done(null, options.all ? [{ address: addressOf(), family: 4 }] : addressOf(), 4));
  }) as never);
  onTestFinished(() => spy.mockRestore());
}
