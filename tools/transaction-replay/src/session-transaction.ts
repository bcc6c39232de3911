import type { ReadView, Transaction, TransactionBody, TransactionClient } from '@flotilla/transaction';
import { TransactionError } from '@flotilla/transaction';
import { formatBytes, NotationError, parseBytes } from './notation.ts';

/** A transaction as the steps of a session drive it; each call comes to one of the results that cases know. */
export interface SessionTransaction {
  run(verb: string, args: readonly string[]): Promise<string>;
}

const errorClasses: Readonly<Record<string, string>> = {
  conflict: '!conflict',
  deadlock: '!deadlock',
  lockTimeout: '!locked',
  // Nothing is written, and running it again can succeed.
  unavailable: '!conflict',
  outcomeUnknown: '!unknown',
  snapshotExpired: '!tooOld',
  transactionEnded: '!finished',
};

/** The class of an error; other errors are thrown again. */
export function errorClassOf(error: unknown): string {
  const known = error instanceof TransactionError ? errorClasses[error.code] : undefined;
  if (known === undefined) throw error;
  return known;
}

/** A transaction that is committed or rolled back by hand. */
export async function beginByHand(
  client: TransactionClient<Uint8Array>,
  options: readonly string[],
): Promise<SessionTransaction> {
  const ago = options.find((option) => option.startsWith('ago='));
  if (ago !== undefined) return new ReadOnlySession(await client.snapshot({ agoMs: Number(ago.slice(4)) }));
  if (options.includes('readOnly')) {
    const tx = await client.begin();
    return new ReadOnlySession(tx, () => tx.rollback());
  }
  const isolation = options.includes('serializable') ? 'serializable' : 'snapshot';
  const tx = await client.begin({ isolation });
  return {
    run: (verb, args) =>
      settle(() => (verb === 'commit' || verb === 'rollback' ? end(tx, verb) : perform(tx, verb, args))),
  };
}

async function end(tx: Transaction<Uint8Array>, verb: 'commit' | 'rollback'): Promise<string> {
  await tx[verb]();
  return 'ok';
}

/** A session over a snapshot: it refuses writes, and adds the end that a snapshot lacks. */
class ReadOnlySession implements SessionTransaction {
  readonly #view: ReadView<Uint8Array>;
  readonly #giveUp: () => Promise<void>;
  #end: string | undefined;

  constructor(view: ReadView<Uint8Array>, giveUp: () => Promise<void> = async () => {}) {
    this.#view = view;
    this.#giveUp = giveUp;
  }

  async run(verb: string, args: readonly string[]): Promise<string> {
    if (this.#end !== undefined) return verb === 'rollback' && this.#end === verb ? 'ok' : '!finished';
    if (verb === 'commit' || verb === 'rollback') {
      this.#end = verb;
      await this.#giveUp();
      return 'ok';
    }
    if (!isRead(verb)) return '!readOnly';
    return settle(() => read(this.#view, verb, args));
  }
}

/** The next step for the closure of `transaction`. */
interface Turn {
  readonly verb: string;
  readonly args: readonly string[];
  readonly settle: (result: string) => void;
}

/** A transaction in the closure form: each run of the closure takes one step after another. */
export class ClosureSession implements SessionTransaction {
  readonly #turns: Turn[] = [];
  #wake: () => void = () => {};
  #current: Turn | undefined;
  #hasBegun: () => void = () => {};
  #hasEnded = false;
  readonly #isReadOnly: boolean;
  /** Resolves when the closure is called for the first time. */
  readonly begun: Promise<void>;

  constructor(client: TransactionClient<Uint8Array>, options: readonly string[]) {
    this.begun = new Promise((resolve) => {
      this.#hasBegun = resolve;
    });
    this.#isReadOnly = options.includes('readOnly');
    const own = new Error('the closure gives up');
    const isolation = options.includes('serializable') ? 'serializable' : 'snapshot';
    client
      .transaction((tx) => this.#play(tx, own), { isolation })
      .then(
        () => 'ok',
        (error: unknown) => (error === own ? 'ok' : settledClass(error)),
      )
      .then((result) => {
        this.#hasEnded = true;
        this.#settle(result);
      });
  }

  async run(verb: string, args: readonly string[]): Promise<string> {
    if (this.#hasEnded) return '!finished';
    return new Promise((settle) => {
      this.#turns.push({ verb, args, settle });
      this.#wake();
    });
  }

  #settle(result: string): void {
    const turn = this.#current;
    this.#current = undefined;
    turn?.settle(result);
  }

  /** One run; a step that is open when it begins has failed the run before. */
  async #play(tx: TransactionBody<Uint8Array>, own: Error): Promise<void> {
    this.#hasBegun();
    this.#settle('again');
    while (true) {
      const turn = this.#turns.shift();
      if (turn === undefined) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      this.#current = turn;
      if (turn.verb === 'commit') return;
      if (turn.verb === 'rollback') throw own;
      try {
        const isRefused = this.#isReadOnly && !isRead(turn.verb);
        this.#settle(isRefused ? '!readOnly' : await perform(tx, turn.verb, turn.args));
      } catch (error) {
        if (error instanceof TransactionError && error.isLostRace) throw error;
        this.#settle(errorClassOf(error));
      }
    }
  }
}

async function perform(tx: TransactionBody<Uint8Array>, verb: string, args: readonly string[]): Promise<string> {
  const [key = '', value = ''] = args;
  switch (verb) {
    case 'get':
    case 'scan':
      return read(tx, verb, args);
    case 'getForUpdate':
      return formatValue(await tx.getForUpdate(parseBytes(key), args.includes('nowait') ? { waitMs: 0 } : {}));
    case 'put':
      tx.put(parseBytes(key), parseBytes(value));
      return 'ok';
    case 'delete':
      tx.delete(parseBytes(key));
      return 'ok';
    default:
      throw new NotationError(`no such step: ${verb}`);
  }
}

function isRead(verb: string): verb is 'get' | 'scan' {
  return verb === 'get' || verb === 'scan';
}

async function read(view: ReadView<Uint8Array>, verb: 'get' | 'scan', args: readonly string[]): Promise<string> {
  const [first = '', second = '', ...options] = args;
  if (verb === 'get') return formatValue(await view.get(parseBytes(first)));
  const limit = options.find((option) => option.startsWith('limit='));
  const pairs: string[] = [];
  const range = {
    start: first === '*' ? undefined : parseBytes(first),
    end: second === '*' ? undefined : parseBytes(second),
    limit: limit === undefined ? undefined : Number(limit.slice(6)),
    reverse: options.includes('reverse'),
  };
  for await (const { key, value } of view.scan(range)) pairs.push(`${formatBytes(key)}=${formatBytes(value)}`);
  return pairs.length === 0 ? 'none' : pairs.join(' ');
}

async function settle(work: () => Promise<string>): Promise<string> {
  try {
    return await work();
  } catch (error) {
    return errorClassOf(error);
  }
}

/** An error that no case knows is shown as it is. */
function settledClass(error: unknown): string {
  try {
    return errorClassOf(error);
  } catch {
    return String(error);
  }
}

function formatValue(value: Uint8Array | undefined): string {
  return value === undefined ? 'none' : formatBytes(value);
}
