import { readFileSync } from 'node:fs';
import { request as requestInClear } from 'node:http';
import { request as requestSecurely } from 'node:https';
import { join } from 'node:path';
import { hostOf, portOf } from '@flotilla/runtime';

/**
 * Makes puts through the JSON gateway of etcd's protocol, which etcd and Flotilla both have. As a simple client does, it stays with one address
 * until a put gets no answer there within `timeoutMs`, or two in a row are refused, and then goes on to the next.
 */
export function etcdPuts(
  addresses: readonly string[],
  timeoutMs: number,
  certs?: string,
): (key: string) => Promise<void> {
  const file = (name: string): Buffer => readFileSync(join(certs ?? '', name));
  const tls = certs === undefined ? {} : { ca: file('ca.crt'), cert: file('root.crt'), key: file('root.key') };
  let [turn, refusals] = [0, 0];
  return (key) =>
    new Promise<void>((resolve, reject) => {
      const address = addresses[turn % addresses.length] as string;
      const place = { host: hostOf(address), port: portOf(address), path: '/v3/kv/put', method: 'POST' };
      const options = { ...place, ...tls, signal: AbortSignal.timeout(timeoutMs) };
      const request = (certs === undefined ? requestInClear : requestSecurely)(options, (response) => {
        response.on('error', reject).resume();
        refusals = response.statusCode === 200 ? 0 : refusals + 1;
        if (refusals === 0) response.on('end', resolve);
        else reject(new Error(`${address} answered with ${response.statusCode}`));
      });
      request.on('error', reject).end(JSON.stringify({ key: btoa(key), value: btoa('x') }));
    }).catch((error: unknown) => {
      const isFirstRefusal = refusals === 1 && (error as Error).message.includes('answered with');
      if (!isFirstRefusal) [turn, refusals] = [turn + 1, 0];
      throw error;
    });
}
