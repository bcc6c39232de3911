// @ts-check
/** @import { Part, Verdict } from '../checks/terms.ts' */
import { tierPart } from '../tiers/tier-part.mjs';
import { browser, fromCondaForge, fromDebian, helm, ownFileSystems } from './needs.mjs';

const tier = tierPart('soak');

/**
 * A file of tests may skip itself, which the report says. A whole step that this machine cannot run fails a release.
 * @param {Verdict} verdict
 * @returns {Verdict}
 */
function strictly(verdict) {
  const { check, isEmpty, skipped = [] } = verdict;
  return isEmpty === true && !check.includes(' ') ? { check, failure: skipped.join('\n') } : verdict;
}

/** @type {Part} The checks of `npm test -- --soak`. Each of the two commands takes the other's results. */
export const soakPart = {
  ...tier,
  jobs: (...args) =>
    tier.jobs(...args).map((job) => ({ ...job, judge: (end) => (job.judge?.(end) ?? []).map(strictly) })),
  // Without one of these, tests would skip themselves.
  lacks: () => [
    ...fromCondaForge('seaweedfs', 'weed'),
    ...helm(),
    ...fromDebian('etcd-server etcd-client', 'etcd', 'etcdctl'),
    ...browser(),
    ...fromDebian('iproute2 nftables', 'ip', 'nft'),
    ...fromDebian('openssl jq', 'openssl', 'jq'),
    ...ownFileSystems(),
  ],
};
