// All handles of a database use the block cache of the handle that opened it, and classic-level frees that cache when the thread of that
// handle ends. LevelDB stays open for the other handles, and their reads and its own compactions then use freed memory. Node ends the
// descendants of a thread before it frees anything of that thread.
//
// Invariant: only the host and its descendants have a handle of LevelDB. Any other guest has the host read for it.
import { isDescendantOf } from '@flotilla/runtime';
import type { KeyValue } from './engine.ts';
import type { HostLink } from './host-link.ts';
import { joinCheckedLevel } from './integrity/open-checked-level.ts';
import type { Level } from './level.ts';
import { LevelReader } from './level-reader.ts';
import type { CurrentReader, Slice, SliceLimit, SliceOptions } from './level-view.ts';
import type { LevelOptions } from './open-level.ts';
import { SnapshotEpochs } from './snapshot-epochs.ts';
import { type GuestSaying, type HostMessage, unpackOperations } from './thread-message.ts';

/** What a guest reads from. */
export interface GuestSource {
  readonly level: Pick<Level, 'location' | 'approximateSize' | 'close'>;
  /** Its `get` may take a snapshot of LevelDB only in the host's thread. */
  readonly reader: CurrentReader;
}

/** Opens the source of a guest that the host has accepted. */
export async function openGuestSource(path: string, options: LevelOptions, link: HostLink): Promise<GuestSource> {
  if (isDescendantOf(link.host)) {
    const level = await joinCheckedLevel(path, options);
    return { level, reader: new OwnReader(level) };
  }
  const approximateSize = async (start: Uint8Array, end: Uint8Array): Promise<number> => {
    const range = { start: new Uint8Array(start), end: new Uint8Array(end) };
    return (await link.ask((id) => ({ type: 'measure', id, range }))).bytes ?? 0;
  };
  // There is no handle to close.
  return { level: { location: path, approximateSize, close: async () => {} }, reader: new RelayedReader(path, link) };
}

/** No writer looks at the epochs of this reader. The host counts the snapshots, since each read of a view asks for its leave. */
class OwnReader extends LevelReader {
  constructor(level: Level) {
    super(level, new SnapshotEpochs());
  }

  override async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.getSync(key);
  }
}

/** Keys are copied, because a message would take along the whole buffer in which a key lies. */
class RelayedReader implements CurrentReader {
  readonly path: string;
  readonly #link: HostLink;

  constructor(path: string, link: HostLink) {
    this.path = path;
    this.#link = link;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return pairsOf(this.#link.askSync(questionFor(key)))[0]?.value;
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return pairsOf(await this.#link.ask(questionFor(key)))[0]?.value;
  }

  async readSlice({ end, keysOnly, reverse, start }: SliceOptions, limit: SliceLimit): Promise<Slice> {
    const options = { start: new Uint8Array(start), end: end && new Uint8Array(end), keysOnly, reverse };
    const answer = await this.#link.ask((id) => ({ type: 'readSlice', id, options, limit }));
    return { pairs: pairsOf(answer), isLast: answer.isLast === true };
  }
}

function questionFor(key: Uint8Array): (id: number) => GuestSaying {
  return (id) => ({ type: 'get', id, key: new Uint8Array(key) });
}

function pairsOf({ pairs }: HostMessage): KeyValue[] {
  return pairs === undefined ? [] : ([...unpackOperations(pairs)] as KeyValue[]);
}
