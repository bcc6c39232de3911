import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { BackupWriter, CommandError, openBackup } from '@flotilla/ctl';
import { readSnapshot, SnapshotError, writeSnapshot } from '@flotilla/etcd-server';
import { type Codec, coordinationpb, flotillapb, mvccpb } from '@flotilla/protocol';
import { sampleMessage } from './sample-message.ts';
import { refusal, type Target } from './target.ts';

/** A database of etcd, with leases, accounts, and a history that needs a branch page. */
export function bbolt(directory: string): Target {
  const path = join(directory, 'bbolt');
  return {
    async samples() {
      const changes = Array.from({ length: 12 }, (_, at) => {
        const revision = BigInt(at + 2);
        const pair = mvccpb.KeyValue.create({
          key: Buffer.of(at + 1),
          value: Buffer.alloc(600),
          modRevision: revision,
          version: 1n,
        });
        return { revision, sub: 0, record: mvccpb.KeyValue.encode(pair) };
      });
      const full = sampleMessage(coordinationpb.DumpPiece as Codec<unknown>) as coordinationpb.DumpPiece;
      const dump = async function* () {
        yield { ...full, changes, compactRevision: 2n, isLast: true };
      };
      const { bytes, file } = await writeSnapshot(dump(), `${path}.sample`);
      const { buffer } = await file.read(Buffer.alloc(bytes), 0, bytes, 0).finally(() => file.close());
      return [buffer];
    },
    async run(input) {
      writeFileSync(path, input);
      try {
        for await (const _piece of readSnapshot(path));
        return 'read';
      } catch (error) {
        return refusal(error, SnapshotError);
      }
    },
  };
}

/** A backup file. Most inputs get right checksums, since nothing behind a wrong one is parsed. */
export function backup(directory: string): Target {
  const path = join(directory, 'backup');
  return {
    async samples() {
      const chunks: Uint8Array[] = [];
      const writer = new BackupWriter(async (chunk) => void chunks.push(Buffer.from(chunk)));
      await writer.begin(sampleMessage(flotillapb.BackupHeader as Codec<unknown>) as flotillapb.BackupHeader);
      await writer.add(sampleMessage(flotillapb.CutPage as Codec<unknown>) as flotillapb.CutPage);
      await writer.end();
      return [Buffer.concat(chunks)];
    },
    async run(input) {
      writeFileSync(path, input.length % 8 === 0 ? input : withChecksums(input));
      try {
        const file = await openBackup(path);
        try {
          for await (const _page of file.pages());
        } finally {
          await file.close();
        }
        return 'read';
      } catch (error) {
        return refusal(error, CommandError);
      }
    },
  };
}

function withChecksums(input: Buffer): Buffer {
  const bytes = Buffer.from(input);
  let checksum = 0;
  for (let at = bytes.indexOf('\n') + 1; at + 8 <= bytes.length; at += 8 + bytes.readUInt32BE(at)) {
    checksum = crc32(
      bytes.subarray(at + 8, at + 8 + bytes.readUInt32BE(at)),
      crc32(bytes.subarray(at, at + 4), checksum),
    );
    bytes.writeUInt32BE(checksum, at + 4);
  }
  return bytes;
}
