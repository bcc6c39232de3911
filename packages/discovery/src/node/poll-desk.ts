import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { appKey, type InstanceId, instanceStatus } from '../instance.ts';
import type { PollBoard, PollGroup } from '../registry/poll-board.ts';
import type { Registry } from '../registry/registry.ts';
import { type Answer, appDeltaText, appText, codeAnswer, envelope, pollsBody } from '../wire/answer.ts';
import type { PolledApp, PollRequest } from '../wire/discovery-request.ts';
import { resultCode } from '../wire/result-code.ts';
import type { PendingRequest } from './node-message.ts';

/** The dependencies of a {@link PollDesk}. */
export interface PollDeskOptions {
  readonly registry: Registry;
  readonly board: PollBoard<PendingRequest>;
  readonly runtime: Runtime;
  readonly holdMs: number;
  /** Called when held polls have timed out; the owner then calls `endLate`. */
  readonly onEnd: () => void;
}

type Change = Omit<InstanceId, 'hostname'>;

const nothingNew: Answer = codeAnswer(resultCode.notModified);
const missingApp: Answer = codeAnswer(resultCode.notFound);

/**
 * Answers polls: at once when an app is newer than the poller's list, else at the first change, else after a while with
 * "nothing new".
 *
 * Existing clients ignore lists without a ready instance and ask again with their old timestamp. They are told of each such
 * version once, and wait the next time; else they would ask without pause.
 */
export class PollDesk {
  readonly #options: PollDeskOptions;
  readonly #changes: Change[] = [];
  #timer: TimerHandle | undefined;

  constructor(options: PollDeskOptions) {
    this.#options = options;
  }

  get size(): number {
    return this.#options.board.size;
  }

  /** An app's list has changed; `tell` lets pollers know. */
  changed(env: string, appid: string, zone: string): void {
    if (this.#options.board.size > 0) this.#changes.push({ env, appid, zone });
  }

  answer(pending: PendingRequest, request: PollRequest): void {
    const answer = this.#answerAtOnce(request);
    if (answer !== undefined) {
      pending.reply(answer);
      return;
    }
    const { board, runtime, holdMs } = this.#options;
    const held = { request, reply: pending, untilMs: runtime.clock.monotonicMs() + holdMs };
    pending.held = held;
    board.hold(held);
    this.#arm();
  }

  giveUp({ held }: PendingRequest): void {
    if (held !== undefined) this.#options.board.release(held);
  }

  /** Answers all polls that the changes since the last call concern. */
  tell(): void {
    if (this.#changes.length === 0) return;
    const changes = this.#changes.splice(0);
    const changedApps = new Set(changes.map(({ env, appid }) => appKey(env, appid)));
    // Pollers of the same apps get the same text, which is made once.
    const answers = new Map<string, Answer>();
    for (const { env, appid, zone } of changes) {
      for (const group of this.#options.board.releaseFor(env, appid, zone)) {
        const answer = this.#answerToChange(group, changedApps, answers);
        for (const poll of group.polls) poll.reply.reply(answer);
      }
    }
  }

  /** Answers the polls that have waited long enough. */
  endLate(): void {
    const { board, runtime } = this.#options;
    for (const { reply } of board.releaseEnded(runtime.clock.monotonicMs())) reply.reply(nothingNew);
    this.#arm();
  }

  /** Sends all pollers to another node. */
  close(): void {
    this.#timer?.cancel();
    const leaving = codeAnswer(resultCode.failed, 'the node ends: ask another one', 503);
    for (const { reply } of this.#options.board.releaseEnded()) reply.reply(leaving);
  }

  #arm(): void {
    if (this.#timer !== undefined) return;
    const { board, runtime, onEnd } = this.#options;
    const endMs = board.nextEndMs;
    if (endMs === undefined) return;
    this.#timer = runtime.timers.after(Math.max(0, endMs - runtime.clock.monotonicMs()), () => {
      this.#timer = undefined;
      onEnd();
    });
  }

  #answerAtOnce(request: PollRequest): Answer | undefined {
    const { registry } = this.#options;
    const { env, apps, zone, poller, isSingle } = request;
    const newer: PolledApp[] = [];
    const missing: string[] = [];
    let isWorthTelling = false;
    for (const { appid, known } of apps) {
      const version = registry.versionOf(env, appid, zone);
      if (version === undefined) {
        missing.push(appid);
      } else if (version.latest > known) {
        newer.push({ appid, known });
        const isNews = version.hasReady || version.tell(poller);
        isWorthTelling ||= isNews;
      }
    }
    if (isSingle && missing.length > 0) return missingApp;
    return isWorthTelling ? this.#answerWith(request, newer, missing) : undefined;
  }

  #answerToChange(
    { request, polls }: PollGroup<PendingRequest>,
    changedApps: ReadonlySet<string>,
    answers: Map<string, Answer>,
  ): Answer {
    const { registry } = this.#options;
    const { env, apps, zone, isSingle, takesDeltas } = request;
    const newer: PolledApp[] = [];
    const missing: string[] = [];
    for (const { appid, known } of apps) {
      const version = registry.versionOf(env, appid, zone);
      if (version === undefined) {
        missing.push(appid);
      } else if (version.latest > known || changedApps.has(appKey(env, appid))) {
        newer.push({ appid, known: takesDeltas ? known : 0n });
        if (!version.hasReady) for (const poll of polls) version.tell(poll.request.poller);
      }
    }
    if (isSingle && missing.length > 0) return missingApp;
    const key = JSON.stringify([env, zone, isSingle, newer.map(({ appid, known }) => [appid, String(known)]), missing]);
    return answers.getOrInsertComputed(key, () => this.#answerWith(request, newer, missing));
  }

  #answerWith(request: PollRequest, newer: readonly PolledApp[], missing: readonly string[]): Answer {
    const { env, zone, isSingle, takesDeltas } = request;
    const latest = new Map<string, bigint>();
    const lists = new Map<string, string>();
    for (const { appid, known } of newer) {
      const app = this.#options.registry.app(env, appid);
      if (app === undefined) continue;
      latest.set(appid, app.latest);
      const delta = takesDeltas ? appDeltaText(app, zone, known) : undefined;
      lists.set(appid, delta ?? appText(app, zone, instanceStatus.ready));
    }
    const [only] = lists.values();
    if (isSingle && only !== undefined)
      return { status: 200, body: Buffer.from(envelope(resultCode.done, undefined, only)) };
    return { status: 200, body: Buffer.from(pollsBody(lists, [...new Set(missing)])), latest };
  }
}
