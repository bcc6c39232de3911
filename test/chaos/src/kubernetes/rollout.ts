import { waitUntil } from '@flotilla/test-harness';
import type { ControlPlane } from './control-plane.ts';

interface Pod {
  readonly metadata: { readonly labels: { readonly round?: string }; readonly deletionTimestamp?: string };
  readonly spec: { readonly nodeName?: string };
}

const replicas = 40;
const deployments = '/apis/apps/v1/namespaces/default/deployments';

/** Makes two nodes that exist only as objects, and a deployment without pods. */
export async function prepareRollouts(plane: ControlPlane): Promise<void> {
  for (const name of ['left', 'right']) {
    await plane.call('POST', '/api/v1/nodes', { metadata: { name }, status: { capacity: { pods: '110' } } });
  }
  const labels = { app: 'fleet' };
  // No kubelet ever reports a pod as ready or as ended, so the rollout must wait for neither.
  const spec = { terminationGracePeriodSeconds: 0, containers: [{ name: 'ship', image: 'ship.invalid/ship' }] };
  const strategy = { rollingUpdate: { maxUnavailable: '100%' } };
  await plane.call('POST', deployments, {
    metadata: { name: 'fleet' },
    spec: { replicas: 0, strategy, selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  });
}

/** Has the deployment replace all its pods with those of a round. */
export async function beginRollout(plane: ControlPlane, round: number): Promise<void> {
  const template = { metadata: { labels: { round: String(round) } } };
  await waitUntil('the deployment to be changed', () =>
    plane.call('PATCH', `${deployments}/fleet`, { spec: { replicas, template } }),
  );
}

/** Waits until the round's pods are all placed on nodes, and no other pod is left. */
export async function awaitRollout(plane: ControlPlane, round: number): Promise<void> {
  const isDone = async (): Promise<boolean> => {
    plane.checkAlive();
    const all = await plane.call<{ items: Pod[] }>('GET', '/api/v1/namespaces/default/pods');
    // A deletion marks the pod and then removes it. Where the kill comes between the two, only a kubelet would finish it.
    const items = all.items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    const placed = items.filter(({ metadata, spec }) => metadata.labels.round === String(round) && spec.nodeName);
    if (placed.length === replicas && items.length === replicas) return true;
    throw new Error(`${placed.length} of ${replicas} pods are placed, among ${items.length}`);
  };
  await waitUntil(`rollout ${round}`, isDone, 120_000);
}
