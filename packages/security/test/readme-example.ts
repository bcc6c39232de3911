import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { withCertificates } from '@flotilla/security';
import { openClient } from '@flotilla/security/grpc';

/** A client of grpc-js for a cluster with TLS, for calls that no package here makes. */
export async function openSecureClient(address: string, certs: string) {
  const runtime = await withCertificates(createSystemRuntime({ logger: silentLogger }), {
    directory: certs,
    name: 'root',
  });
  return openClient(address, runtime);
}
