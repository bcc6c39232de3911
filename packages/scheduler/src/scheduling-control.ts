import type { WriteBatch } from '@flotilla/engine';
import type { metapb } from '@flotilla/protocol';
import { SchedulerError } from '@flotilla/scheduler-client';
import {
  checkDefinition,
  isForLeadersOf,
  type SchedulerDefinition,
  schedulerName,
} from './balance/scheduler-definition.ts';
import type { Outlook } from './coordinator/plan-ahead.ts';
import type { Placement } from './placement.ts';
import type { SerialRunner } from './serial-runner.ts';
import { changeSettings, type PlacementSettings } from './settings/placement-settings.ts';
import type { PlacementStore } from './settings/placement-store.ts';
import type { NamespaceRange, StoreAttributes } from './settings/store-attributes.ts';

/** The dependencies of `SchedulingControl`. */
export interface SchedulingControlOptions {
  readonly placement: Placement;
  readonly kept: PlacementStore;
  /** Changes happen one at a time, with all others of the scheduler's. */
  readonly changes: SerialRunner;
  readonly hasStore: (storeId: number) => boolean;
  /** Adds the cluster's record with another number of replicas to a batch; returns the record. */
  readonly putMaxReplicas: (batch: WriteBatch, maxReplicas: number) => metapb.Cluster;
  /** Takes note that the record is durable. */
  readonly adoptCluster: (cluster: metapb.Cluster) => void;
}

/** Applies an administrator's changes to placement while the cluster runs. Each change is durable before it takes effect. */
export class SchedulingControl {
  readonly #options: SchedulingControlOptions;

  constructor(options: SchedulingControlOptions) {
    this.#options = options;
  }

  get settings(): PlacementSettings {
    return this.#options.kept.settings;
  }

  /**
   * Changes settings by name.
   *
   * @throws {SchedulerError} with code `invalidArgument` that names everything wrong with them; nothing has changed then.
   */
  changeSettings(changes: Readonly<Record<string, unknown>>): Promise<PlacementSettings> {
    const { kept, changes: runner, putMaxReplicas, adoptCluster } = this.#options;
    return runner.run(async () => {
      let cluster: metapb.Cluster | undefined;
      await kept.changeSettings(changes, (batch) => {
        if (changes['maxReplicas'] !== undefined) cluster = putMaxReplicas(batch, Number(changes['maxReplicas']));
      });
      if (cluster !== undefined) adoptCluster(cluster);
      return kept.settings;
    });
  }

  /**
   * A dry run: returns at most `mostPlans` plans that the changed settings would lead to and the present ones would not. It changes nothing.
   *
   * @throws {SchedulerError} as `changeSettings` does.
   */
  previewSettings(changes: Readonly<Record<string, unknown>>, mostPlans = 100): Outlook {
    const { placement } = this.#options;
    return placement.coordinator.planAhead(placement.view(changeSettings(this.settings, changes)), mostPlans);
  }

  /**
   * Adds a scheduler.
   *
   * @throws {SchedulerError} with code `invalidArgument` for a definition that is none; `impossible` when its store is unknown or
   * kept out of leader balance already, or when the scheduler exists.
   */
  addScheduler(definition: SchedulerDefinition): Promise<void> {
    return this.#options.changes.run(async () => {
      checkDefinition(definition);
      const { kept, placement, hasStore } = this.#options;
      const name = schedulerName(definition);
      const { storeId } = definition;
      if (storeId !== undefined && !hasStore(storeId)) throw impossible(`there is no store ${storeId}`);
      if (kept.schedulers.some((known) => schedulerName(known) === name)) throw impossible(`${name} exists already`);
      const rival = kept.schedulers.find((known) => storeId !== undefined && isForLeadersOf(known, storeId));
      if (rival !== undefined) throw impossible(`store ${storeId} has the scheduler ${schedulerName(rival)} already`);
      await kept.changeSchedulers([...kept.schedulers, definition]);
      placement.coordinator.add(definition);
    });
  }

  /** @throws {SchedulerError} with code `impossible` when there is none of the name. */
  removeScheduler(name: string): Promise<void> {
    return this.#options.changes.run(async () => {
      const { kept, placement } = this.#options;
      const others = kept.schedulers.filter((known) => schedulerName(known) !== name);
      if (others.length === kept.schedulers.length) throw impossible(`there is no scheduler ${name}`);
      await kept.changeSchedulers(others);
      placement.coordinator.remove(name);
    });
  }

  /**
   * Pauses or resumes a scheduler. Its running operators continue.
   *
   * @throws {SchedulerError} with code `impossible` when there is none of the name.
   */
  pauseScheduler(name: string, isPaused: boolean): Promise<void> {
    return this.#options.changes.run(async () => {
      const { kept, placement } = this.#options;
      if (!kept.schedulers.some((known) => schedulerName(known) === name)) {
        throw impossible(`there is no scheduler ${name}`);
      }
      await kept.changeSchedulers(
        kept.schedulers.map((known) => (schedulerName(known) === name ? { ...known, isPaused } : known)),
      );
      placement.coordinator.setPaused(name, isPaused);
    });
  }

  /**
   * Changes a store's labels, weights or namespace.
   *
   * @throws {SchedulerError} with code `impossible` when it is unknown, `invalidArgument` for values that will not do.
   */
  changeStore(storeId: number, changes: Partial<StoreAttributes>): Promise<StoreAttributes> {
    return this.#options.changes.run(async () => {
      if (!this.#options.hasStore(storeId)) throw impossible(`there is no store ${storeId}`);
      return this.#options.kept.changeAttributes(storeId, changes);
    });
  }

  attributesOf(storeId: number): StoreAttributes {
    return this.#options.kept.attributesOf(storeId);
  }

  get namespaces(): readonly NamespaceRange[] {
    return this.#options.kept.namespaces;
  }

  /** Replaces the assignment of key ranges to namespaces. */
  changeNamespaces(namespaces: readonly NamespaceRange[]): Promise<void> {
    return this.#options.changes.run(() => this.#options.kept.changeNamespaces(namespaces));
  }
}

function impossible(message: string): SchedulerError {
  return new SchedulerError('impossible', message);
}
