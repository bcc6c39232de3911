import type { Reach } from '../src/api/glance.ts';
import { Notice } from './notice.tsx';
import { useRead } from './read.ts';

/** Says above a page that its node does not reach the rest of the cluster, so that the page blames no healthy store. */
export function ReachNotice() {
  const { error, value } = useRead<Reach>('api/reach', {}, { everyMs: 3_000 });
  const doubt = error === undefined ? value?.doubt : undefined;
  const text = doubt && `${doubt.what}. A store that this page misses may be healthy. ${doubt.todo}`;
  return <Notice role="status" tone="trouble" text={text ?? ''} />;
}
