import { AnswerBudget } from '@flotilla/rpc/server';
import type { TimerHandle, Timers } from '@flotilla/runtime';

/**
 * When a full stream has had no answer for this long, its commands wait for something, such as a lock or a majority. They are set aside,
 * so that the commands behind them can be served.
 */
const silenceMs = 100;
/** The commands that are set aside may be this many times `maxStreamedCommands`, which bounds their memory. */
const mostAsideFactor = 16;

/** What is counted of a command. */
export interface CommandPlace {
  /** Whether its answer may be large. */
  readonly isLarge: boolean;
  /** Its place among the stream's commands. */
  readonly number: number;
}

/** Counts the commands of one stream that have no answer yet, and sets them aside when the stream has fallen silent. */
export class CommandsUnderWay {
  readonly #timers: Timers;
  readonly #limit: number;
  readonly #budget = new AnswerBudget();
  #underWay = 0;
  /** The part of `#underWay` that is set aside: those of the first `#asideUpTo` commands that have no answer yet. */
  #aside = 0;
  #asideUpTo = 0;
  #begun = 0;
  #silence: TimerHandle | undefined;

  constructor(timers: Timers, limit: number) {
    this.#timers = timers;
    this.#limit = limit;
  }

  get isEmpty(): boolean {
    return this.#underWay === 0;
  }

  /** The commands that are not set aside. */
  get working(): number {
    return this.#underWay - this.#aside;
  }

  /** Whether a command with a large answer may begin, beside this many bytes of answers that wait. */
  hasRoomForLarge(waitingBytes: number): boolean {
    return this.#budget.hasRoom(waitingBytes);
  }

  /** Counts a command, and returns its number. */
  begin(isLarge: boolean): number {
    this.#underWay += 1;
    if (isLarge) this.#budget.begin();
    return ++this.#begun;
  }

  end({ isLarge, number }: CommandPlace, answerBytes: number): void {
    const wasAside = number <= this.#asideUpTo;
    this.#underWay -= 1;
    if (wasAside) this.#aside -= 1;
    if (isLarge) this.#budget.end(answerBytes, wasAside);
  }

  /** The stream is full. Calls `goOn` after a while, with the commands set aside if none has begun or ended meanwhile. */
  watchSilence(goOn: () => void): void {
    if (this.#silence !== undefined || this.working === 0) return;
    const [begun, working] = [this.#begun, this.working];
    this.#silence = this.#timers.after(silenceMs, () => {
      this.#silence = undefined;
      const isSilent = this.#begun === begun && this.working === working;
      if (isSilent && this.#underWay <= mostAsideFactor * this.#limit) {
        this.#aside = this.#underWay;
        this.#asideUpTo = this.#begun;
        this.#budget.setAside();
      }
      goOn();
    });
  }

  close(): void {
    this.#silence?.cancel();
  }
}
