// The life of a cluster as a seed draws it: an operator's actions, one after another, under a client that never reconnects. After each action
// the cluster has either refused with a reason, or serves everything that was acknowledged; after a recovery, everything but what was reported.
// Then the cluster is taken at its word: as many nodes are killed as it says that it tolerates, and it has to serve within ten seconds.
import type { Random } from '@flotilla/runtime';
import { ViolationError } from '../violation-error.ts';
import { type ClusterLook, type LifeDriver, places, type SickeningDriver, type Space, spaces } from './life-driver.ts';
import { WriteLedger } from './write-ledger.ts';

/** What an operator does, or what happens to the operator. */
export const lifeActions = [
  'add',
  'remove',
  'wipe',
  'move',
  'restart all',
  'recover',
  'restore',
  'maxReplicas',
  'grow to five',
  'shrink to three',
] as const;

/** One of the actions. */
export type LifeAction = (typeof lifeActions)[number];

/** The time in which a cluster has to get over any action. */
const patienceMs = 240_000;
/** The time in which a cluster has to serve again after a loss that it tolerates. */
const servesWithinMs = 10_000;
/** The time in which a node with a sick disk has to have handed over and to count no longer: 3 s, and the time until it next writes. */
const sickWithinMs = 5_000;
const lookEveryMs = 500;
/** The figure of losses is watched closely, since it is most likely wrong in the moment when it rises. */
const watchEveryMs = 50;
const writeEveryMs = 250;

/** Plays the life of one cluster. Every method rejects with a `ViolationError` when the cluster breaks a promise. */
export class LifeModel {
  readonly #driver: LifeDriver;
  readonly #random: Random;
  readonly #writes: Random;
  readonly #say: (line: string) => void;
  readonly #ledger: WriteLedger;
  #nodes: number[];
  #maxReplicas = 3;

  private constructor(
    driver: LifeDriver,
    random: Random,
    say: (line: string) => void,
    nodes: number[],
    ledger: WriteLedger,
  ) {
    this.#driver = driver;
    this.#random = random;
    this.#writes = random.fork('writes');
    this.#say = say;
    this.#nodes = nodes;
    this.#ledger = ledger;
  }

  /** Founds a cluster of one to five nodes that all have the same `--join` list. */
  static async found(driver: LifeDriver, random: Random, say: (line: string) => void): Promise<LifeModel> {
    const nodes = places.slice(0, [1, 2, 3, 3, 3, 4, 5][random.integer(0, 7)]);
    say(`a cluster is founded by nodes ${nodes}`);
    await driver.start(nodes, nodes);
    const model = new LifeModel(driver, random, say, nodes, new WriteLedger(await driver.connect()));
    await model.#check('in the new cluster', 8);
    return model;
  }

  /** The writes that were acknowledged. */
  get operations(): number {
    return this.#ledger.acknowledged;
  }

  /** Does one action under writes, and checks the data. A hasty operator does not wait until the cluster has got over the action before. */
  async act(action: LifeAction = lifeActions[this.#random.integer(0, lifeActions.length)]!): Promise<void> {
    const isHasty = this.#random.fraction() < 0.4 && action !== 'wipe';
    await this.#underWrites(async () => {
      if (!isHasty) await this.settle();
      this.#say(
        `${action}${isHasty ? ', in haste' : ''}, with nodes ${this.#nodes} and maxReplicas ${this.#maxReplicas}`,
      );
      await this.#perform(action, isHasty);
    });
    await this.#check(`after "${action}"`, 1);
    await this.#loseTolerated(action === 'grow to five' ? 2 : this.#random.integer(0, this.#promisedLosses + 1));
  }

  /** Waits until every region has all the replicas that it can have, the scheduler all its members, and the cluster says so. */
  async settle(): Promise<void> {
    await this.#until('the cluster does not come to rest', async () => this.#flawOf(await this.#driver.look()));
  }

  /**
   * Lets a disk hang or be slow in a cluster at rest. Its node must cease to count, the cluster has to serve without it, and the node has to
   * count again when its disk is well.
   */
  async sicken(disks: SickeningDriver): Promise<void> {
    const promised = this.#promisedLosses;
    // Where a node has no replica, or no member, its disk changes nothing.
    if (promised === 0 || this.#nodes.length !== this.#maxReplicas || this.#nodes.length % 2 === 0) return;
    const [any = 0] = this.#some(1);
    const place = (this.#random.fraction() < 0.6 ? disks.schedulerPlace() : undefined) ?? any;
    const files = (['all', 'store', 'member'] as const)[this.#random.integer(0, 3)]!;
    const ms = this.#random.fraction() < 0.7 ? Number.POSITIVE_INFINITY : 3_000;
    const when = `while the disk of node ${place} ${Number.isFinite(ms) ? 'is slow' : 'hangs'} (${files})`;
    this.#say(when);
    const heal = disks.slowDisk(place, files, ms);
    const endMs = this.#driver.nowMs() + sickWithinMs;
    const hasLeft = async (): Promise<string | undefined> => {
      if ((await this.#driver.tolerates()) >= promised) return `the cluster says that it tolerates ${promised}`;
      return disks.schedulerPlace() === place ? 'it leads the scheduler' : undefined;
    };
    const awaitLeave = () => this.#until(`the node is still relied on ${when}`, hasLeft, { endMs });
    // A transaction makes the stores write, and for its timestamps the scheduler too.
    await this.#underWrites(awaitLeave, 'transaction');
    await this.#check(when, 1, endMs + servesWithinMs);
    if (this.#driver.nowMs() > endMs + servesWithinMs) throw new ViolationError(`the client was served late ${when}`);
    heal();
    await this.settle();
  }

  /** Stops one node of a cluster at rest as planned, under writes. The others must then lead the scheduler and all regions, without an election timeout. */
  async stopAsPlanned(leaders: { schedulerPlace(): number | undefined; leaderlessRegions(): number[] }): Promise<void> {
    if (this.#promisedLosses === 0) return;
    const [any = 0] = this.#some(1);
    const place = (this.#random.fraction() < 0.5 ? leaders.schedulerPlace() : undefined) ?? any;
    const when = `after the planned stop of node ${place}`;
    this.#say(`node ${place} stops as planned`);
    await this.#underWrites(async () => {
      await this.#driver.stop([place], 'gently');
      if (leaders.schedulerPlace() === undefined) throw new ViolationError(`nobody leads the scheduler ${when}`);
      const leaderless = leaders.leaderlessRegions();
      if (leaderless.length > 0) throw new ViolationError(`nobody leads the regions ${leaderless} ${when}`);
    });
    await this.#check(when, 1, this.#driver.nowMs() + servesWithinMs);
    await this.#driver.start([place], this.#nodes);
  }

  async #underWrites(act: () => Promise<void>, space?: Space): Promise<void> {
    let isActing = true;
    const writing = (async () => {
      while (isActing) await Promise.all([this.#ledger.write(this.#writes, space), this.#driver.sleep(writeEveryMs)]);
    })();
    const acting = act().finally(() => {
      isActing = false;
    });
    await Promise.all([acting, writing]);
  }

  get #promisedLosses(): number {
    return Math.floor((Math.min(this.#nodes.length, this.#maxReplicas) - 1) / 2);
  }

  /** Waits until the cluster says that it tolerates at least `least` losses, kills as many nodes as it says, and starts them again. */
  async #loseTolerated(least: number): Promise<void> {
    let count = 0;
    const watch = async (): Promise<string | undefined> => {
      count = await this.#driver.tolerates();
      return count >= least ? undefined : `it tolerates ${count}`;
    };
    await this.#until(`the cluster does not come to tolerate ${least} losses`, watch, { everyMs: watchEveryMs });
    if (count === 0) return;
    const lost = this.#some(count);
    await this.#driver.stop(lost, 'kill');
    const killedAtMs = this.#driver.nowMs();
    const when = `after the loss of nodes ${lost}, which the cluster said it tolerates`;
    await this.#check(when, 1, killedAtMs + servesWithinMs);
    const tookMs = this.#driver.nowMs() - killedAtMs;
    const took = `${(tookMs / 1_000).toFixed(1)} s`;
    if (tookMs > servesWithinMs) throw new ViolationError(`the client was served only ${took} ${when}`);
    this.#say(`  it tolerates ${count}: nodes ${lost} are killed, and it serves after ${took}`);
    await this.#driver.start(lost, this.#nodes);
  }

  #perform(action: LifeAction, isHasty: boolean): Promise<void> {
    const all: Record<LifeAction, () => Promise<void>> = {
      add: () => this.#grow(this.#nodes.length + this.#random.integer(1, 4)),
      remove: () => this.#shrink(this.#random.integer(1, Math.max(2, this.#nodes.length)), isHasty),
      wipe: () => this.#wipe(),
      move: () => this.#restart(this.#random.fraction() < 0.6 ? this.#nodes : this.#some(1)),
      'restart all': () => this.#restart([]),
      recover: () => this.#recover(this.#some(this.#random.integer(1, Math.floor(this.#nodes.length / 2) + 2))),
      restore: () => this.#restore(),
      maxReplicas: () => this.#setMaxReplicas([1, 2, 3, 3, 4, 5, 7][this.#random.integer(0, 7)]!),
      'grow to five': () => this.#growToFive(),
      'shrink to three': async () => {
        await this.#setMaxReplicas(3);
        await this.#shrink(Math.max(0, this.#nodes.length - 3), isHasty);
      },
    };
    return all[action]();
  }

  async #grow(size: number): Promise<void> {
    const free = places.filter((place) => !this.#nodes.includes(place));
    const added = free.slice(0, Math.max(0, size - this.#nodes.length));
    if (added.length === 0) return;
    this.#nodes = [...this.#nodes, ...added];
    this.#say(`  nodes ${added} join`);
    await this.#driver.start(added, this.#nodes);
  }

  /** The replicas are raised before the nodes have joined, or afterwards. */
  async #growToFive(): Promise<void> {
    if (this.#random.fraction() < 0.5) await this.#grow(5);
    await this.#setMaxReplicas(5);
    await this.#grow(5);
  }

  /** Removes some nodes at once. Most operators follow the advice to lower `maxReplicas` first. */
  async #shrink(count: number, isHasty: boolean): Promise<void> {
    const leaving = this.#some(count);
    const size = this.#nodes.length - leaving.length;
    if (size > 0 && size < this.#maxReplicas && this.#random.fraction() < 0.8) await this.#setMaxReplicas(size);
    const { stores } = await this.#driver.look();
    const accepted: ClusterLook['stores'][number][] = [];
    for (const store of stores.filter(({ place }) => leaving.includes(place ?? -1))) {
      const refusal = await this.#driver.removeStore(store.id);
      this.#say(`  node ${store.place}, store ${store.id}: ${refusal ?? 'leaves'}`);
      if (refusal === undefined) accepted.push(store);
      else if (!isHasty && this.#nodes.length - accepted.length > this.#maxReplicas)
        throw new ViolationError(`a cluster in good order has refused a removal: ${refusal}`);
    }
    await this.#awaitRemoval(accepted.map(({ id }) => id));
    await this.#discard(accepted.map(({ place }) => place!));
  }

  /** One node loses its disk, and is started with its usual command. Without three copies of everything, that is a lost majority. */
  async #wipe(): Promise<void> {
    const [place = 0] = this.#some(1);
    const others = this.#nodes.filter((other) => other !== place);
    if (others.length === 0) return this.#restore();
    if (Math.min(this.#nodes.length, this.#maxReplicas) < 3) return this.#recover(others);
    const former = (await this.#driver.look()).stores.find((store) => store.place === place)!;
    this.#say(`  node ${place}, store ${former.id}, loses its disk`);
    await this.#driver.stop([place], 'kill');
    await this.#driver.wipe(place);
    await this.#driver.start([place], this.#nodes);
    await this.#setMaxReplicas(Math.min(this.#nodes.length, this.#maxReplicas));
    await this.#until('the lost store cannot be removed', () => this.#driver.removeStore(former.id));
    await this.#awaitRemoval([former.id]);
  }

  async #restart(moving: readonly number[]): Promise<void> {
    const how = this.#random.fraction() < 0.5 ? 'kill' : 'gently';
    this.#say(`  all nodes stop (${how})${moving.length > 0 ? `, and nodes ${moving} move` : ''}`);
    await this.#driver.stop(this.#nodes, how);
    for (const place of moving) this.#driver.move(place);
    await this.#driver.start(this.#nodes, this.#nodes);
  }

  async #recover(survivors: readonly number[]): Promise<void> {
    const [first = 0] = survivors;
    const size = this.#nodes.length;
    const lost = this.#nodes.filter((place) => !survivors.includes(place));
    await this.#driver.stop(lost, 'kill');
    await this.#driver.sleep(this.#random.integer(0, 3_000));
    await this.#driver.stop(survivors, 'kill');
    const doubtful = await this.#driver.recover(survivors);
    this.#say(`  nodes ${survivors} are left; ${doubtful.length} ranges are not whole`);
    this.#ledger.excuse(doubtful);
    const former = this.#nodes;
    await this.#driver.start([first], former);
    const [returning] = former.filter((place) => place !== first);
    if (returning !== undefined) await this.#driver.startGivenUp(returning, former);
    await this.#discard(former.filter((place) => place !== first));
    // The settings come from the survivors' members of the scheduler, which may lack the latest change.
    await this.#setMaxReplicas(this.#maxReplicas);
    await this.#grow(size);
  }

  async #restore(): Promise<void> {
    const setBack = await this.#ledger.duringBackup(() => this.#driver.backUp(this.#nodes));
    await this.#driver.sleep(1_000);
    await this.#discard(this.#nodes);
    setBack();
    this.#nodes = places.slice(0, this.#random.integer(1, 5));
    this.#say(`  every node is lost; the backup goes to nodes ${this.#nodes}`);
    await this.#driver.restore(this.#nodes);
  }

  async #setMaxReplicas(count: number): Promise<void> {
    const refusal = await this.#driver.setMaxReplicas(count);
    this.#say(`  maxReplicas=${count}: ${refusal ?? 'set'}`);
    if (refusal === undefined) this.#maxReplicas = count;
  }

  async #discard(gone: readonly number[]): Promise<void> {
    await this.#driver.stop(gone, 'kill');
    for (const place of gone) await this.#driver.wipe(place);
    this.#nodes = this.#nodes.filter((place) => !gone.includes(place));
  }

  #awaitRemoval(storeIds: readonly number[]): Promise<void> {
    return this.#until('a removal does not end', async () => {
      const look = await this.#driver.look();
      return look.stores.some(({ id }) => storeIds.includes(id)) ? JSON.stringify(look) : undefined;
    });
  }

  async #check(when: string, writes: number, endMs?: number): Promise<void> {
    await this.#until(`the client cannot read ${when}`, () => this.#ledger.check(when).then(() => undefined), {
      endMs,
    });
    for (let round = 0; round < writes; round += 1) {
      for (const space of spaces) {
        const write = async () => (await this.#ledger.write(this.#writes, space))?.message;
        await this.#until(`the client cannot write ${space} keys ${when}`, write, { endMs });
      }
    }
  }

  #flawOf(look: ClusterLook): string | undefined {
    const { members, regions, stores, tolerates } = look;
    const size = this.#nodes.length;
    const replicas = Math.min(size, this.#maxReplicas);
    const isWhole =
      stores.length === size &&
      stores.every(({ place }) => place !== undefined) &&
      regions.length > 0 &&
      regions.every((peers) => peers.length === replicas && !peers.includes(undefined)) &&
      members.length === Math.min(size, Math.max(3, this.#maxReplicas)) &&
      members.every(({ isAlive }) => isAlive) &&
      tolerates === this.#promisedLosses &&
      members.filter(({ isVoter }) => !isVoter).length <= (members.length % 2 === 0 ? 1 : 0);
    return isWhole ? undefined : `${size} nodes and ${replicas} replicas are expected in ${JSON.stringify(look)}`;
  }

  /** Repeats an attempt until it finds no obstacle. */
  async #until(
    complaint: string,
    attempt: () => Promise<string | undefined>,
    {
      endMs = this.#driver.nowMs() + patienceMs,
      everyMs = lookEveryMs,
    }: { endMs?: number | undefined; everyMs?: number } = {},
  ): Promise<void> {
    for (;;) {
      const obstacle = await attempt().catch((error: Error) => {
        if (error instanceof ViolationError) throw error;
        return error.message;
      });
      if (obstacle === undefined) return;
      if (this.#driver.nowMs() > endMs) throw new ViolationError(`${complaint}: ${obstacle}`);
      await this.#driver.sleep(everyMs);
    }
  }

  #some(count: number): number[] {
    const ranked = this.#nodes.map((place) => ({ place, rank: this.#random.fraction() }));
    return ranked
      .sort((left, right) => left.rank - right.rank)
      .slice(0, count)
      .map(({ place }) => place);
  }
}
