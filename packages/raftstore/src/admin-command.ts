import { type metapb, raft_cmdpb } from '@flotilla/protocol';

/** The region and peer that an admin command is for, and the epoch that it expects. Omitted fields are not checked. */
export interface AdminTarget {
  readonly regionId: number;
  readonly peer?: metapb.Peer | undefined;
  readonly regionEpoch?: metapb.RegionEpoch | undefined;
}

/** Builds an admin command: a command about the region itself, not about its keys. */
export function adminCommand(target: AdminTarget, admin: Partial<raft_cmdpb.AdminRequest>): raft_cmdpb.RaftCmdRequest {
  return raft_cmdpb.RaftCmdRequest.create({
    header: raft_cmdpb.RaftRequestHeader.create(target),
    adminRequest: raft_cmdpb.AdminRequest.create(admin),
  });
}
