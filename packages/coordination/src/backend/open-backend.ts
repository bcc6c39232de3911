import { type CertificatePlace, type Runtime, unreachable } from '@flotilla/runtime';
import type { EtcdLocation } from '../etcd/etcd-options.ts';
import { BackendError } from './backend-error.ts';
import type { BackendLocation, CoordinationBackend } from './coordination-backend.ts';

/** The address of a cluster, by which another thread can connect to it. */
interface ClusterLocation {
  readonly schedulers: readonly string[];
  readonly timeoutMs?: number;
  readonly certificates?: CertificatePlace | undefined;
}

/**
 * Opens a backend from its location, typically on another thread. Only the modules for that kind of backend are loaded.
 *
 * @throws {BackendError} `invalidArgument` for a location of type `here`, and the backend's own errors.
 */
export async function openBackend(location: BackendLocation, runtime: Runtime): Promise<CoordinationBackend> {
  switch (location.type) {
    case 'etcd': {
      const { openEtcdBackend } = await import('../etcd/etcd-backend.ts');
      return openEtcdBackend({ ...(location.options as EtcdLocation), runtime });
    }
    case 'cluster': {
      const { connectEmbedded } = await import('../embedded/embedded-coordination.ts');
      const { withCertificates } = await import('@flotilla/security');
      const { certificates, ...options } = location.options as ClusterLocation;
      return connectEmbedded({ ...options, runtime: await withCertificates(runtime, certificates) });
    }
    case 'here':
      throw new BackendError('invalidArgument', 'an in-process backend cannot be opened from another thread');
    default:
      return unreachable(location, 'location of a backend');
  }
}
