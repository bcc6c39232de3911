// Judges every read and every version against true time, whichever call made it.
//
// Calls are taken in the order of their ends. A write has to lie behind everything that was known when it began. A read has to show one state,
// which is not before what its view promises, and has no write that began after it. The earliest such state is what the read makes known
// in its turn: a later one might blame another call wrongly.
import { ViolationError } from '../violation-error.ts';
import type { Commit, CommitLog } from './commit-log.ts';
import { type Floor, Floors, highest } from './floors.ts';
import {
  type Call,
  describeCall,
  type History,
  type Moment,
  type Read,
  type Report,
  Run,
  type Watch,
} from './history.ts';
import { describeAnswer, describeQuery, type Place } from './query.ts';
import { isAnswerOf } from './read-match.ts';

/** Returns the number of reads that it has judged. @throws {ViolationError} for the first call that is out of order. */
export function checkOrder(history: History, log: CommitLog): number {
  const order = new OrderCheck(history, log);
  const runOfJob = new Map(
    history.calls.flatMap(({ runs }) => runs.flatMap((run) => run.jobs.map((id) => [id, run] as const))),
  );
  const facts: { readonly at: Moment; readonly take: () => void }[] = [
    ...history.calls.map((call) => ({ at: call.ended, take: () => order.takeCall(call) })),
    ...history.watches.flatMap((watch) =>
      watch.reports.map((report) => ({ at: report.at, take: () => order.takeReport(watch, report) })),
    ),
    ...history.jobStarts.map(({ at, id }) => ({
      at,
      take: () => order.takeJob(id, at, log.commitOf(runOfJob.get(id))),
    })),
  ];
  for (const { take } of facts.sort((one, other) => Math.sign(one.at.order - other.at.order) || 0)) take();
  return order.reads;
}

class OrderCheck {
  reads = 0;
  readonly #history: History;
  readonly #log: CommitLog;
  readonly #floors: Floors;

  constructor(history: History, log: CommitLog) {
    this.#history = history;
    this.#log = log;
    this.#floors = new Floors(history, log);
  }

  takeCall(call: Call): void {
    for (const run of call.runs) {
      const commit = this.#log.commitOf(run);
      if (commit !== undefined) this.#takeCommit(call, run, commit);
      // A condition, or the read of an `update`, has no other state than the one before its commit.
      const isJudged =
        commit !== undefined && call.outcome === 'ok' && run.reads.every(({ holdsAtCommit }) => holdsAtCommit);
      if (run.reads.length > 0)
        this.#learn(call, run, isJudged ? commit.position - 1 : this.#positionOf(call, run, commit));
      else if (commit === undefined && call.outcome === 'ok') this.#takeDeletion(call, run);
      this.reads += run.reads.length;
    }
  }

  takeReport({ began, client }: Watch, { at, place, type, version }: Report): void {
    const position = this.#log.positionOf(version);
    const floor = this.#floors.before(began);
    if (type === 'current' && position < floor.position) {
      const missed = this.#log.describe(floor.position);
      throw new ViolationError(`watch: a watch of ${client} has caught up without ${missed}, after ${floor.reason()}`);
    }
    const reason = () => `a watch of ${client} had given it at ${at.ms.toFixed(1)} ms`;
    if (place !== undefined) this.#floors.noteEntry(client, place, at, { position, reason }, 'seen');
  }

  takeJob(id: string, at: Moment, commit: Commit | undefined): void {
    const reason = () => `its job ${id} had begun at ${at.ms.toFixed(1)} ms`;
    this.#floors.noteCommit(at, { position: commit?.position ?? 0, reason });
  }

  #takeCommit(call: Call, run: Run, { changes, position }: Commit): void {
    const log = this.#log;
    const floor = this.#floors.before(call.began);
    if (position <= floor.position) {
      throw new ViolationError(
        `version: ${log.describe(position)} is not greater than ${log.describe(floor.position)}, although it began after ${floor.reason()}`,
      );
    }
    const changed = run.reads.find(
      (read) => read.holdsAtCommit && !isAnswerOf(log.stateAt(position - 1), read, run, call),
    );
    if (changed !== undefined)
      throw new ViolationError(
        `conflict: ${log.describe(position)} rests on ${describeRead(changed)}, which no longer held`,
      );
    if (call.outcome !== 'ok') return;
    const known = { position, reason: () => `the end of ${describeCall(call)}` };
    for (const { place } of changes) {
      this.#floors.noteEntry(call.client, place, call.ended, known, 'written');
      if (run.writes.some((write) => write.type === 'increment' && !write.isPatch && write.place === place))
        this.#floors.noteEntry(
          call.client,
          place,
          call.ended,
          { ...known, position: log.lastChangeOf(place, position - 1) },
          'seen',
        );
    }
  }

  /** A deletion carries no id. What can be told is that its entry was absent at some moment of the call. */
  #takeDeletion(call: Call, run: Run): void {
    const [write] = run.writes;
    if (write?.type !== 'delete' || run.writes.length > 1) return;
    const absence = new Run();
    absence.read({ type: 'keys', places: [write.place] }, []);
    const position = this.#log.lastChangeOf(write.place, this.#positionOf(call, absence, undefined));
    this.#floors.noteEntry(
      call.client,
      write.place,
      call.ended,
      { position, reason: () => `the end of ${describeCall(call)}` },
      'written',
    );
  }

  /** The earliest position that explains all reads of a run. */
  #positionOf(call: Call, run: Run, commit: Commit | undefined): number {
    const log = this.#log;
    const { view } = call;
    // The first transaction to commit a key wins, so a snapshot has every earlier change of what its transaction has put or deleted.
    const isPatched = (place: Place) => run.writes.every((write) => write.place !== place || 'isPatch' in write);
    const overwritten = (commit?.changes ?? [])
      .filter(({ place }) => !isPatched(place))
      .map(({ place }) => ({
        position: log.lastChangeOf(place, (commit as Commit).position - 1),
        reason: () => `it has overwritten ${place} without a conflict`,
      }));
    const floor = highest([this.#floors.ofReads(call, run), ...overwritten]);
    const takenBy = view.type === 'past' ? this.#history.momentAt(view.toMs) : (run.takenBy ?? call.ended);
    const ceiling = Math.min(log.ceilingOf(takenBy), commit?.position ?? Number.POSITIVE_INFINITY);
    const fits = (position: number) => run.reads.every((read) => isAnswerOf(log.stateAt(position), read, run, call));
    for (let position = floor.position; position < ceiling; position += 1) if (fits(position)) return position;
    const reading = `${describeCall(call)} has read ${run.reads.map(describeRead).join('; ')}`;
    throw new ViolationError(this.#explain(reading, fits, floor, ceiling));
  }

  #explain(reading: string, fits: (position: number) => boolean, floor: Floor, ceiling: number): string {
    const log = this.#log;
    for (let position = floor.position - 1; position >= 0; position -= 1) {
      if (fits(position))
        return `stale read: ${reading}. That lacks ${log.describe(position + 1)}. It had to have ${log.describe(floor.position)}, after ${floor.reason()}`;
    }
    for (let position = ceiling; position <= log.commits.length; position += 1) {
      if (fits(position)) return `read of the future: ${reading}. That has ${log.describe(ceiling)}, which came later`;
    }
    return `torn read: ${reading}. The database never had that state. After ${log.describe(floor.position)} it had ${describeAnswer(log.stateAt(floor.position))}`;
  }

  #learn(call: Call, { reads, writes }: Run, position: number): void {
    const log = this.#log;
    const reason = () => `${describeCall(call)} had shown it`;
    for (const { afterWrites, answer, query } of reads) {
      if (typeof answer === 'number') continue;
      const places = query.type === 'keys' ? query.places : answer.map(({ place }) => place);
      for (const place of places) {
        if (writes.slice(0, afterWrites).some((write) => write.place === place)) continue;
        const floor = { position: log.lastChangeOf(place, position), reason };
        if (
          call.view.type !== 'past' &&
          this.#isCertain(
            call,
            place,
            floor.position,
            answer.find((one) => one.place === place),
          )
        )
          this.#floors.noteEntry(call.client, place, call.ended, floor, 'seen');
        else this.#floors.noteCommit(call.ended, floor);
      }
    }
  }

  /** Whether an answer can only stem from the commit at a position. An absence may stem from any later deletion too. */
  #isCertain(
    call: Call,
    place: Place,
    position: number,
    shown: Exclude<Read['answer'], number>[number] | undefined,
  ): boolean {
    const log = this.#log;
    if (shown !== undefined)
      return (
        shown.version !== undefined || (shown.value !== undefined && log.entryAt(position, place)?.expiry === undefined)
      );
    const ceiling = log.ceilingOf(call.ended);
    const isGone = (at: number) => log.entryAt(at, place) === undefined || log.entryAt(at, place)?.expiry !== undefined;
    const later = log.changesOf(place).filter((at) => position < at && at < ceiling);
    return log.entryAt(position, place) === undefined && !later.some(isGone);
  }
}

function describeRead({ answer, query }: Read): string {
  return `${describeQuery(query)} as ${describeAnswer(answer)}`;
}
