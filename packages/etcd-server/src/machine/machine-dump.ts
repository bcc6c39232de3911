import { coordinationpb } from '@flotilla/protocol';
import type { MachineAccess } from './machine-access.ts';

/** Everything that the machine keeps, in pieces: accounts and leases before the history of keys. */
export async function* readDump(machine: MachineAccess, signal: AbortSignal): AsyncGenerator<coordinationpb.DumpPiece> {
  const stream = machine.follow(
    coordinationpb.Subscription.encode(
      coordinationpb.Subscription.create({ dump: coordinationpb.DumpRequest.create() }),
    ),
    'leader',
  );
  const end = (): void => stream.close();
  signal.addEventListener('abort', end, { once: true });
  try {
    for (let piece = await stream.next(); piece !== undefined; piece = await stream.next()) {
      const decoded = coordinationpb.DumpPiece.decode(piece);
      yield decoded;
      if (decoded.isLast) return;
    }
    throw new Error('the dump of the machine was cut off');
  } finally {
    signal.removeEventListener('abort', end);
    stream.close();
  }
}
