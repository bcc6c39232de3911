import { crc32 } from 'node:zlib';
import { crashAndStart, pass, randomNode, startNode } from '@flotilla/test-harness';
import type { Fault } from './fault-context.ts';
import { isDamageError } from './losses.ts';
import { ViolationError } from './violation-error.ts';

/**
 * A store has no free file descriptor for a while, so the tables that hold some of its keys cannot be opened. Reads may fail, and the store
 * may stop if it cannot apply its log. No read may lack a key, and nothing may count as damaged.
 */
export const descriptors: Fault = async (context, random) => {
  const node = randomNode(context, random);
  if (node === undefined) return;
  const { excused, plan, trace } = context;
  const disk = node.kvDisk;
  const { faults: before } = disk;
  const [salt, tables] = [random.integer(0, 2 ** 30), random.integer(2, 12)];
  excused.add(node);
  trace.note(`${node.name} cannot open one of ${tables} tables`);
  disk.faults = { ...before, isUnreadable: (key) => (crc32(key, salt) % 1009) % tables === 0 };
  await pass(context, (random.fraction() * plan.gapMs) / plan.timeScale);
  disk.faults = { ...disk.faults, isUnreadable: undefined };
  trace.note(`${node.name} can open its tables again`);
  const { fatal } = node;
  if (fatal !== undefined && isDamageError(fatal) && !context.losses.isDamaged(node)) {
    throw new ViolationError(`${node.name} takes a lack of descriptors for damage: ${fatal.message}`);
  }
  // Another fault may have stopped the node meanwhile. That fault does not start the node again, so this one has to.
  await (fatal === undefined ? startNode(context, node) : crashAndStart(context, node, random));
  excused.delete(node);
};
