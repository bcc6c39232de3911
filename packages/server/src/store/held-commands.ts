import { flotillapb, Reader } from '@flotilla/protocol';
import { RequestError } from '@flotilla/rpc';
import { decodeRequest } from '@flotilla/rpc/server';

/** Commands that are decoded at a time. A decoded command takes several times the memory of its bytes. */
const commandsPerSlice = 4_096;

/** The commands of one stream that have come and have not begun, in their order. */
export class HeldCommands {
  /** Encoded batches. Each run of whole fields is a batch too. */
  readonly #slices: Buffer[] = [];
  #decoded: readonly flotillapb.Command[] = [];
  #position = 0;
  readonly #onBatch: (batch: flotillapb.CommandBatch) => void;

  /** `onBatch` gets each slice when it is decoded, for what a batch has beside its commands. */
  constructor(onBatch: (batch: flotillapb.CommandBatch) => void) {
    this.#onBatch = onBatch;
  }

  get isEmpty(): boolean {
    return this.#position === this.#decoded.length && this.#slices.length === 0;
  }

  /** Takes an encoded `flotillapb.CommandBatch`. @throws {RequestError} if it is malformed, or has more than `maxCommands`. */
  add(batch: Buffer, maxCommands: number): void {
    // No command is shorter than two bytes.
    if (batch.length <= 2 * Math.min(commandsPerSlice, maxCommands)) this.#slices.push(batch);
    else this.#slices.push(...decodeRequest((bytes) => slicesOf(bytes, maxCommands), batch));
  }

  /** The first command, which stays until `shift`. @throws {RequestError} if it is malformed. */
  peek(): flotillapb.Command | undefined {
    while (this.#position === this.#decoded.length) {
      const slice = this.#slices.shift();
      this.#position = 0;
      this.#decoded = [];
      if (slice === undefined) return undefined;
      const batch = decodeRequest(flotillapb.CommandBatch.decode, slice);
      this.#decoded = batch.commands;
      this.#onBatch(batch);
    }
    return this.#decoded[this.#position];
  }

  shift(): void {
    this.#position += 1;
  }
}

function slicesOf(batch: Buffer, maxCommands: number): Buffer[] {
  const slices: Buffer[] = [];
  const reader = Reader.create(batch);
  for (let count = 1, start = 0; reader.pos < reader.len; count += 1) {
    if (count > maxCommands)
      throw new RequestError('invalidArgument', `more than ${count - 1} elements in ${batch.length} bytes`);
    reader.skipType(reader.uint32() & 7);
    if (count % commandsPerSlice > 0 && reader.pos < reader.len) continue;
    slices.push(batch.subarray(start, reader.pos));
    start = reader.pos;
  }
  return slices;
}
