import { restoreMarkKey } from '@flotilla/client';
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import type { ClientDependencies } from '../client/client-dependencies.ts';
import { CallTime } from '../time/call-time.ts';

/** Whether a backup is being restored into the cluster. Until that has ended, a key may have only some of its records. */
export async function isRestoring(deps: ClientDependencies, signal?: AbortSignal): Promise<boolean> {
  const build = (context: kvrpcpb.Context) =>
    kvrpcpb.RawGetRequest.create({ context, key: restoreMarkKey, cf: 'default' });
  const { options } = new CallTime(deps, { signal });
  const { response } = await deps.requests.byClusterKey('get', restoreMarkKey, tinykvpb.TinyKv.rawGet, build, options);
  return !response.notFound;
}
