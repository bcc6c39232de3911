// Stands in for a cluster's DNS, in every process that loads this module. The variable POD_NAMES names a JSON file with the address of each
// name. No other name is looked up anywhere.
import dns from 'node:dns';
import { readFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { isIP } from 'node:net';

type Found = dns.LookupAddress | dns.LookupAddress[];
type Callback = (error: Error | null, address?: string | dns.LookupAddress[], family?: number) => void;

async function lookUp(name: string, options?: dns.LookupOptions): Promise<Found> {
  const addresses = JSON.parse(readFileSync(process.env['POD_NAMES'] ?? '', 'utf8')) as Record<string, string>;
  const address = isIP(name) === 0 ? addresses[name] : name;
  if (address === undefined) throw Object.assign(new Error(`getaddrinfo ENOTFOUND ${name}`), { code: 'ENOTFOUND' });
  const found = { address, family: isIP(address) };
  return options?.all === true ? [found] : found;
}

function lookUpWithCallback(name: string, ...rest: [dns.LookupOptions, Callback] | [Callback]): void {
  const callback = rest.at(-1) as Callback;
  lookUp(name, rest.length === 2 ? rest[0] : undefined).then(
    (found) => (Array.isArray(found) ? callback(null, found) : callback(null, found.address, found.family)),
    callback,
  );
}

Object.assign(dns, { lookup: lookUpWithCallback });
Object.assign(dns.promises, { lookup: lookUp });
syncBuiltinESMExports();
