import assert from 'node:assert/strict';

const pageBytes = 4_096;

/**
 * Checks a database as bbolt's `Tx.Check` does, and for what its rebalancing asserts. Shares no code with the writer or the reader.
 * Returns the number of pairs and of levels of each bucket.
 */
export function checkBoltFile(file: Buffer): Map<string, { pairs: number; levels: number }> {
  const buckets = new Map<string, { pairs: number; levels: number }>();
  const numberAt = (at: number): number => Number(file.readBigUInt64LE(at));
  const reached = new Set([0, 1, numberAt(48)]);

  const checkTree = (id: number): { keys: Buffer[]; levels: number } => {
    const start = id * pageBytes;
    const isBranch = file.readUInt16LE(start + 8) === 0x01;
    const count = file.readUInt16LE(start + 10);
    const last = id + file.readUInt32LE(start + 12);
    assert.equal(numberAt(start), id, 'a page has its own number');
    assert(isBranch || file.readUInt16LE(start + 8) === 0x02, 'a page of a tree is a branch or a leaf');
    assert(count >= (isBranch ? 2 : 1), 'a branch has two children, and a leaf has a pair');
    for (let page = id; page <= last; page += 1) {
      assert(!reached.has(page), 'a page is reached once');
      reached.add(page);
    }
    const keys: Buffer[] = [];
    const depths = new Set<number>();
    for (let at = start + 16; at < start + 16 + count * 16; at += 16) {
      const keyAt = at + file.readUInt32LE(isBranch ? at : at + 4);
      const valueAt = keyAt + file.readUInt32LE(isBranch ? at + 4 : at + 8);
      const key = file.subarray(keyAt, valueAt);
      const end = valueAt + (isBranch ? 0 : file.readUInt32LE(at + 12));
      assert(end <= (last + 1) * pageBytes, 'an element lies within its page');
      const child = isBranch ? checkTree(numberAt(at + 8)) : { keys: [key], levels: 0 };
      assert(key.equals(child.keys[0] as Buffer), 'a branch names the first key of each child');
      assert(Buffer.compare(keys.at(-1) ?? Buffer.alloc(0), key) < 0, 'keys rise, and none is empty');
      keys.push(...child.keys);
      depths.add(child.levels);
      if (isBranch || file.readUInt32LE(at) !== 0x01) continue;
      const tree = numberAt(valueAt) === 0 ? { keys: [], levels: 0 } : checkTree(numberAt(valueAt));
      buckets.set(key.toString(), { pairs: tree.keys.length, levels: tree.levels });
    }
    assert.equal(depths.size, 1, 'all leaves are equally deep');
    return { keys, levels: Math.max(...depths) + 1 };
  };

  checkTree(numberAt(32));
  assert.equal(numberAt(56) * pageBytes, file.length, 'the file ends where its meta page says');
  assert.equal(reached.size, numberAt(56), 'every page is reached');
  return buckets;
}
