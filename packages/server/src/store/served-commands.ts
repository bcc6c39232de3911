import { commandMethods, type flotillapb } from '@flotilla/protocol';
import { largeAnswers } from '../access/call-access.ts';
import type { Caller } from '../access/caller.ts';
import { CommandRunner, type ServedCommandsParts } from './command-runner.ts';
import { type CommandPlace, CommandsUnderWay } from './commands-under-way.ts';
import { HeldCommands } from './held-commands.ts';

const largeCommands = new Set(
  [...commandMethods].flatMap(([name, { path }]) => (largeAnswers.has(path) ? [name] : [])),
);

/**
 * A valid command names its region, epoch and peer, and so is longer than this. A message of many shorter commands is
 * refused as a whole, since refusing each would take seconds.
 */
const smallestCommandBytes = 16;
/** Answers gathered in one turn leave as messages of about this size. */
const answerBytes = 1024 * 1024;

/** The outgoing side of a command stream, over any transport. */
export interface AnswerStream {
  /** The other end, as `host:port`. */
  readonly address?: string | undefined;
  /** Answers whether there is room for more: if not, `drained` is called once there is. */
  write(batch: flotillapb.CommandAnswerBatch): boolean;
  /** Whether the reading of commands is paused. */
  isPaused(): boolean;
  pause(): void;
  resume(): void;
  /** Ends the stream cleanly. */
  end(): void;
  /** Ends the stream with an error caused by the sender's input. */
  fail(error: unknown): void;
}

/** The flow of one command stream: begins the commands for which there is room, and sends together what has been answered in one turn of the event loop. */
export class ServedCommands {
  readonly #stream: AnswerStream;
  readonly #parts: ServedCommandsParts;
  readonly #onEnd: () => void;
  readonly #runner: CommandRunner;
  readonly #underWay: CommandsUnderWay;
  readonly #held = new HeldCommands((batch) => this.#runner.takeNotes(batch));
  #answerBytes = 0;
  #answers: flotillapb.CommandAnswer[] = [];
  #isFlushDue = false;
  /** Whether the sender has sent its last. */
  #isEnding = false;
  #isBlocked = false;
  #hasEnded = false;

  /** `caller` is the sender of the commands; without one, permissions are not checked. */
  constructor(stream: AnswerStream, parts: ServedCommandsParts, caller: Caller | undefined, onEnd: () => void) {
    this.#stream = stream;
    this.#parts = parts;
    this.#onEnd = onEnd;
    this.#underWay = new CommandsUnderWay(parts.timers, parts.config.maxStreamedCommands);
    const address = () => stream.address;
    this.#runner = new CommandRunner(parts, caller, address, (place, answer) => this.#send(place, answer));
  }

  /**
   * Refuses further commands and asks the sender to end the stream. Only the sender knows which commands are in flight,
   * and one that is never read would have an unknown outcome.
   */
  drain(): void {
    this.#runner.drain();
    if (!this.#hasEnded) this.#stream.write({ answers: [], isDraining: true });
  }

  /** Takes a `flotillapb.CommandBatch`. */
  take(bytes: Buffer): void {
    try {
      this.#held.add(bytes, this.#parts.config.maxStreamedCommands + bytes.length / smallestCommandBytes);
    } catch (error) {
      this.#fail(error);
    }
    this.#goOn();
  }

  /** The sender has sent its last. */
  ended(): void {
    this.#isEnding = true;
    this.#endWhenDone();
  }

  /** The stream accepts answers again. */
  drained(): void {
    this.#isBlocked = false;
    this.#goOn();
  }

  /** The sender has gone. */
  closed(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#underWay.close();
    this.#runner.dropWaiting();
    this.#onEnd();
  }

  #fail(error: unknown): void {
    if (!this.#hasEnded) this.#stream.fail(error);
    this.closed();
  }

  /** Begins the commands for which there is room, and decides whether to read more. */
  #goOn(): void {
    const limit = this.#parts.config.maxStreamedCommands;
    try {
      // Answers that wait count too, so that commands which are refused at once cannot hold the thread either.
      while (!this.#hasEnded && !this.#isBlocked && this.#underWay.working + this.#answers.length < limit) {
        const command = this.#held.peek();
        if (command === undefined) break;
        const isLarge = largeCommands.has(command.method);
        if (isLarge && !this.#underWay.hasRoomForLarge(this.#answerBytes)) break;
        this.#held.shift();
        this.#runner.run(command, isLarge, this.#underWay.begin(isLarge));
      }
    } catch (error) {
      this.#fail(error);
    }
    this.#adjustFlow();
    this.#endWhenDone();
  }

  #send(place: CommandPlace, answer: flotillapb.CommandAnswer): void {
    this.#underWay.end(place, answer.response.length);
    if (this.#hasEnded) return;
    this.#answerBytes += answer.response.length;
    this.#answers.push(answer);
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    this.#parts.timers.defer(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushDue = false;
    if (this.#hasEnded) return;
    const waiting = this.#answers;
    this.#answers = [];
    this.#answerBytes = 0;
    let bytes = 0;
    let first = 0;
    for (const [position, { response }] of waiting.entries()) {
      bytes += response.length;
      const next = waiting[position + 1];
      if (next !== undefined && bytes + next.response.length < answerBytes) continue;
      const answers = first === 0 && next === undefined ? waiting : waiting.slice(first, position + 1);
      if (!this.#stream.write({ answers, isDraining: false })) this.#isBlocked = true;
      first = position + 1;
      bytes = 0;
    }
    this.#goOn();
  }

  /** Keeps reading while there is room for commands and earlier answers are not backed up. */
  #adjustFlow(): void {
    if (this.#hasEnded) return;
    const isFull =
      this.#isBlocked || !this.#held.isEmpty || this.#underWay.working >= this.#parts.config.maxStreamedCommands;
    if (isFull && !this.#stream.isPaused()) this.#stream.pause();
    else if (!isFull && this.#stream.isPaused()) this.#stream.resume();
    if (isFull && !this.#isBlocked) this.#underWay.watchSilence(() => this.#goOn());
  }

  #endWhenDone(): void {
    if (!this.#isEnding || this.#hasEnded || !this.#underWay.isEmpty || this.#answers.length > 0 || !this.#held.isEmpty)
      return;
    this.#stream.end();
    this.closed();
  }
}
