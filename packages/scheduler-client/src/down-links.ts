import type { flotillapb } from '@flotilla/protocol';

/** What a store says of its links. */
export interface StoreLinks {
  readonly id: number;
  readonly address: string;
  /** `undefined` for a store that does not answer. */
  readonly downLinks: readonly flotillapb.DownLink[] | undefined;
}

/** The links that are down, for people: what is wrong, and the next step. Links to a store that nobody reaches are that store's problem. */
export function describeDownLinks(stores: readonly StoreLinks[]): { readonly what: string; readonly todo: string }[] {
  const storeAt = new Map(stores.map((store) => [store.address, store]));
  const nameOf = (address: string): string => {
    const store = storeAt.get(address);
    return store === undefined ? address.replace(/\p{Cc}/gu, '?') : `store ${store.id} at ${store.address}`;
  };
  const isGone = ({ address, via }: flotillapb.DownLink): boolean =>
    via === '' && storeAt.has(address) && storeAt.get(address)?.downLinks === undefined;
  return stores.flatMap(({ address: from, downLinks = [] }) =>
    downLinks
      .filter((link) => !isGone(link))
      .map(({ address, via }) => ({
        what: `The link from ${nameOf(from)} to ${nameOf(address)} is down`,
        todo: `${via === '' ? 'No other node relays it' : `It is relayed by ${nameOf(via)}`}. Check the network and the firewalls between the two.`,
      })),
  );
}
