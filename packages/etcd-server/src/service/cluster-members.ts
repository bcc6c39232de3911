import { etcdserverpb, type schedulerpb } from '@flotilla/protocol';

/** The roster as etcd's clients know it. In an etcd cluster a member that runs is listed as a learner until it votes in every region. */
export function membersOf(
  { isEtcdCluster, members }: Pick<schedulerpb.RosterResponse, 'isEtcdCluster' | 'members'>,
  scheme: 'http' | 'https',
): etcdserverpb.Member[] {
  return members.map(({ id, isLearner, peerUrls, store, votes }) => {
    const ID = BigInt(id);
    // Clients tell by the empty name that a member has not started.
    if (store === undefined) return etcdserverpb.Member.create({ ID, peerURLs: peerUrls, isLearner });
    const { address, etcdMember } = store;
    // A store has no address once another store has taken it over, as after a lost disk.
    const peerURLs = address === '' ? [] : [`${scheme}://${address}`];
    const clientURLs = etcdMember?.clientUrls.length ? etcdMember.clientUrls : peerURLs;
    const name = etcdMember?.name || `store-${id}`;
    return { ID, name, peerURLs, clientURLs, isLearner: isLearner || (isEtcdCluster && !votes) };
  });
}
