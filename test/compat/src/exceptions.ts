import type { Exception } from './incompatibility.ts';
import type { ReleaseNumber } from './released-build.ts';

/**
 * The incompatibilities that are accepted, by release. Each exists because two releases contradict each other, so that no type
 * can serve the programs of both. A new change needs no exception: it can keep the old form beside the new one.
 */
export const exceptions: Readonly<Record<ReleaseNumber, readonly Exception[]>> = {
  '0.1': [
    {
      findings: [
        'ClassicLevelEngine(level) now has to be an instance of OpenDatabase',
        'ClassicLevelEngine.level was removed',
      ],
      reason:
        'The engine needs control of the files to make writes durable and to share a database between threads, which a LevelDB handle ' +
        'from outside does not give. Programs get an engine from openClassicLevelEngine. The member level was protected.',
    },
    {
      findings: [
        'TestNode.kvEngine.disk was removed',
        'TestNode.kvEngine.path may now be string',
        'TestNode.raftDisk now has to be an instance of MemoryLogDisk',
      ],
      reason:
        'Since 0.2 a test node runs the real engines over simulated disks, and its raft log lies in segment files. ' +
        'The disks are still there as kvDisk and raftDisk.',
    },
    {
      findings: [/^RaftStore\.\w+ is now required$/],
      reason:
        'Only openRaftStore makes a RaftStore, and programs of 0.2 call its new methods. The type counts as supplied because a ' +
        'TestNode holds it. Programs implement RaftStoreHandle, whose new members are optional.',
    },
    {
      findings: ['SchedulerStatus.refusedRegionCount is now required'],
      reason:
        'The scheduler makes the status, and programs of 0.2 read the figure. createSchedulerMetrics, the one function that takes ' +
        'a status, does not require it.',
    },
    {
      findings: ['FromSchedulerThread{type=answered}.answer may now be Timestamp'],
      reason: 'The scheduler thread of 0.2 answers one more kind of request. Programs pass these messages on unread.',
    },
  ],
  '0.2': [
    {
      findings: [
        /^\w+pb\.\w+\.\w+ may now be undefined where a program names the type$/,
        'raft_serverpb.RaftMessage.joinsCalls may now be undefined',
        'schedulerpb.RegionHeartbeatRequest.neverMerges may now be undefined',
        'schedulerpb.StoreStats.canMerge may now be undefined',
      ],
      reason:
        'Programs of 0.1 write these messages without the fields, and may pass them to any implementation of an interface. ' +
        'What create, decode and the clients return still has the fields; the name of that type begins with Whole.',
    },
    {
      findings: [
        'GrpcSchedulerClientConfig.electionTimeoutMs may now be undefined',
        'LocalStoreCalls.execute may now be undefined',
      ],
      reason:
        'Programs of 0.1 write these objects without the member. The default configuration, resolveGrpcSchedulerClientConfig and ' +
        'createLocalStore still promise it.',
    },
    {
      findings: [/^truncateLog\(image\) now has to be an instance of /],
      reason:
        "Programs of 0.1 use all methods of the library's tree on the image of a disk. An image comes from a disk; its type is " +
        'not exported.',
    },
  ],
  '0.3': [],
  '0.4': [],
  '0.5': [],
  '0.6': [],
  '0.7': [],
};
