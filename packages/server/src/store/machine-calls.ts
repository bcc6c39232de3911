import { busyReason, errorpb, flotillapb, raft_cmdpb } from '@flotilla/protocol';
import type { RaftStoreHandle } from '@flotilla/raftstore';
import { checkBounds } from '../access/field-rules.ts';
import { checkedHeader, machineCall, machineSubscribe } from '../access/store-fields.ts';
import type { ServerConfig } from '../config.ts';
import type { LocalStream } from './served-streams.ts';

/** The calls of a store's state machines. */
export interface MachineCalls {
  /** @throws {RequestError} as both here, with code `invalidArgument`, for input that is out of its limits. */
  call(request: flotillapb.MachineCallRequest): Promise<flotillapb.MachineCallResponse>;
  subscribe(request: flotillapb.MachineSubscribeRequest): LocalStream<flotillapb.MachinePiece>;
}

/** The calls over `store`. What the region refuses is in the answer's `regionError`, or in a first and last piece. */
export function createMachineCalls(store: RaftStoreHandle, config: ServerConfig): MachineCalls {
  let subscriptions = 0;
  return {
    async call(request) {
      const header = checkedHeader(machineCall, request, config);
      const { key, payload, isRead } = request;
      const call = { key, payload, isRead };
      const requests = [raft_cmdpb.Request.create({ cmdType: raft_cmdpb.CmdType.Call, call })];
      const { response } = await store.execute(
        raft_cmdpb.RaftCmdRequest.create({ header: raft_cmdpb.RaftRequestHeader.create(header), requests }),
      );
      const regionError = response.header?.error;
      if (regionError !== undefined) return flotillapb.MachineCallResponse.create({ regionError });
      return flotillapb.MachineCallResponse.create({ payload: response.responses[0]?.call?.payload ?? noBytes });
    },

    subscribe(request) {
      checkBounds(machineSubscribe, request, config);
      if (subscriptions >= config.maxSubscriptions) return refusal(tooMany);
      const outcome = store.subscribe(request.key, request.payload);
      if (outcome.type === 'refused') return refusal(outcome.error);
      subscriptions += 1;
      const { subscription } = outcome;
      let isOpen = true;
      const close = (): void => {
        if (!isOpen) return;
        isOpen = false;
        subscriptions -= 1;
        subscription.close();
      };
      return {
        async next() {
          const piece = await subscription.next();
          if (piece === undefined) close();
          return piece === undefined ? undefined : flotillapb.MachinePiece.create({ payload: piece });
        },
        get isCutOff() {
          return subscription.isCutOff;
        },
        close,
      };
    },
  };
}

/** A stream whose only message is the region's error. */
function refusal(regionError: errorpb.Error): LocalStream<flotillapb.MachinePiece> {
  let isTold = false;
  return {
    async next() {
      if (isTold) return undefined;
      isTold = true;
      return flotillapb.MachinePiece.create({ regionError });
    },
    isCutOff: false,
    close: () => {
      isTold = true;
    },
  };
}

const noBytes = new Uint8Array(0);
const reason = busyReason.tooManySubscriptions;
const tooMany = errorpb.Error.create({
  message: `the store is busy: ${reason}`,
  serverIsBusy: errorpb.ServerIsBusy.create({ reason }),
});
