// etcd's options that `flotilla-etcd` does not list. One that only tunes a part of etcd which a node lacks is ignored. Any other is refused,
// unless its value asks for nothing: to ignore it could leave the cluster less protected than its operator believes.
import { switchOf } from './etcd-flags.ts';

/** What becomes of an option. `unknown` is a name that etcd does not have either. */
export type FlagVerdict =
  { readonly type: 'unknown' | 'unset' | 'ignored' } | { readonly type: 'refused'; readonly reason: string };

/** Each may also begin with `experimental-`. */
const tuning: readonly RegExp[] = [
  /^(backend-(batch-(interval|limit)|bbolt-freelist-type)|bootstrap-defrag-threshold-megabytes)$/,
  /^(compaction-(batch-limit|sleep-interval)|compact-hash-check-(enabled|time)|corrupt-check-time)$/,
  /^(enable-lease-checkpoint(-persist)?|txn-mode-write-with-shared-buffer|stop-grpc-service-on-defrag)$/,
  /^(snapshot-catchup-entries|initial-election-tick-advance|raft-(read|write)-timeout|max-learners)$/,
  /^(grpc-keepalive-(interval|min-time|timeout)|socket-reuse-(address|port)|set-member-localaddr)$/,
  /^(warning-(apply|unary-request)-duration|debug|log-(output|package-levels|rotation-config-json))$/,
  /^(downgrade-check-time|v2-deprecation)$/,
  // These only matter beside an option that is refused.
  /^(proxy-(failure-wait|refresh-interval|(dial|read|write)-timeout)|discovery-fallback|self-signed-cert-validity)$/,
];

/** By the beginning of their names, with what takes their place. */
const refusals: readonly (readonly [names: RegExp, advice: string])[] = [
  [/^(peer-)?ca-file$/, 'name the authority with --trusted-ca-file or --peer-trusted-ca-file'],
  [/^peer-client-(cert|key)-file$/, 'a member shows the others the certificate of --peer-cert-file'],
  [/^(peer|client)-crl-file$/, 'no certificate would be revoked'],
  [/^discovery/, 'name the members with --initial-cluster'],
  [/^wal-dir$/, 'the raft log is in the folder log of --data-dir'],
  [/^(client-(cert|key)-|tls-|listen-client-http-urls|memory-mlock|experimental-|enable-|distributed-tracing-)/, ''],
];

/** Judges an option that `etcdFlags` lacks. A switch without a value has the value `true`. */
export function judgeOtherFlag(name: string, value: string): FlagVerdict {
  const isUnset = value === '' || switchOf(value) === false;
  if (tuning.some((names) => names.test(name.replace(/^experimental-/, ''))))
    return { type: isUnset ? 'unset' : 'ignored' };
  const advice = refusals.find(([names]) => names.test(name))?.[1];
  if (advice === undefined) return { type: 'unknown' };
  if (isUnset) return { type: 'unset' };
  return { type: 'refused', reason: `Flotilla cannot honour this option of etcd${advice === '' ? '' : `; ${advice}`}` };
}
