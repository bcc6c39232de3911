import { describe, expect, it } from 'vitest';
import { compactionIndexOf, type KeptLog } from '../../src/peer/compaction-index.ts';

const limits = {
  logGcThreshold: 50,
  logGcMaxEntries: 1000,
  logGcMaxBytes: 1_000_000,
  maxPeerDownMs: 60_000,
  regionMaxBytes: 2_000_000,
};

/** A log that begins at entry 100 and is applied up to 200, of which all members have everything. */
function compacted(log: Partial<KeptLog>): number | undefined {
  const full = { match: 200, silentMs: 0 };
  return compactionIndexOf({ firstIndex: 100, appliedIndex: 200, bytes: 0, members: [full, full], ...log }, limits);
}

describe('compactionIndexOf', () => {
  it('leaves the last applied entry', () => {
    expect(compacted({})).toBe(199);
  });

  it('compacts a few entries when they are large', () => {
    expect(compacted({ firstIndex: 195, bytes: 100_000 })).toBeUndefined();
    expect(compacted({ firstIndex: 195, bytes: 900_000 })).toBe(199);
  });

  it('leaves what the slowest member lacks', () => {
    expect(compacted({ members: [{ match: 160, silentMs: 0 }] })).toBe(159);
  });

  it('does nothing for fewer entries than are worth a command', () => {
    expect(compacted({ members: [{ match: 149, silentMs: 0 }] })).toBeUndefined();
    expect(compacted({ members: [{ match: 150, silentMs: 0 }] })).toBe(149);
  });

  it('does not wait for a member that has been silent for long', () => {
    expect(compacted({ members: [{ match: 0, silentMs: 59_999 }] })).toBeUndefined();
    expect(compacted({ members: [{ match: 0, silentMs: 60_000 }] })).toBe(199);
  });

  it('gives up half of a log that is too long for a member that is behind', () => {
    const members = [{ match: 110, silentMs: 0 }];
    expect(compacted({ appliedIndex: 1100, members })).toBe(599);
    expect(compacted({ bytes: 1_000_000, members })).toBe(149);
    expect(compacted({ bytes: 1_000_000, members: [{ match: 180, silentMs: 0 }] })).toBe(179);
  });

  it('keeps a log that is too long for a member that catches up from a snapshot, up to the size of a region more', () => {
    const log = { appliedIndex: 1100, members: [{ match: 0, silentMs: 0 }] };
    expect(compacted({ ...log, catchUpIndex: 300, bytes: 2_999_999 })).toBe(299);
    expect(compacted({ ...log, catchUpIndex: 0 })).toBeUndefined();
    expect(compacted({ ...log, catchUpIndex: 300, bytes: 3_000_000 })).toBe(599);
    expect(compacted({ ...log, catchUpIndex: 300, appliedIndex: 501_100 })).toBe(250_599);
  });

  it('does nothing where nothing is applied yet', () => {
    expect(compacted({ firstIndex: 1, appliedIndex: 0, members: [] })).toBeUndefined();
    expect(compacted({ firstIndex: 6, appliedIndex: 6, bytes: 1_000_000 })).toBeUndefined();
  });
});
