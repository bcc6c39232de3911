import { flotillapb } from '@flotilla/protocol';
import { readableLoad } from '@flotilla/transaction';
import { senderOf } from '../access/sender.ts';
import type { Ledger } from './ledger.ts';

/** The answer to `Admin.StoreLoad`, with what its sender may see. A store without a ledger has served no call. */
export function storeLoad(
  ledger: Ledger | undefined,
  request: flotillapb.StoreLoadRequest,
): flotillapb.StoreLoadResponse {
  const load = ledger?.report(request.seconds) ?? flotillapb.StoreLoadResponse.create({});
  const sender = senderOf(request);
  return sender === undefined ? load : readableLoad(load, (demand) => sender.allows(demand));
}
