// What the console's browser tests share: one cluster and one browser for each file, and pages that are checked when their test ends.

import type { ChildProcess } from 'node:child_process';
import type { RawClient } from '@flotilla/client';
import type { Runtime } from '@flotilla/runtime';
import type { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import type { createTransactionClient } from '@flotilla/transaction';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
// @ts-expect-error A module without types, as scripts use it, too.
import { browserPath, openBrowser } from '../../../discovery/test/browser.mjs';
// @ts-expect-error A module without types, as scripts use it, too.
import { until as untilTrue } from '../../../discovery/test/sample-registry.mjs';
// @ts-expect-error A module without types, as scripts use it, too.
import { openConsolePage } from './console-page.mjs';
// @ts-expect-error A module without types, as scripts use it, too.
import { connectSample, startSampleCluster } from './sample-cluster.mjs';

/** The longest that a test or a hook takes. */
export const limitMs = 120_000;
/** The longest that a page waits for anything. It ends before the test does, so that the failure names the step that hangs. */
const stepLimitMs = 90_000;

/** Whether this machine lacks Chromium, so that the tests are skipped. */
export const hasNoBrowser: boolean = browserPath === undefined;
if (hasNoBrowser) process.stderr.write('skipped: the console needs Chromium to be tested\n');

/** Waits until a check holds. A check that rejects does not hold. */
export const until: (check: () => Promise<boolean>) => Promise<void> = untilTrue;

/** A scheduler and its storage nodes, as processes. */
export interface SampleCluster {
  readonly scheduler: string;
  /** The consoles: node 1 has the first. */
  readonly urls: readonly [string, ...string[]];
  /** The scheduler, if it has a process of its own, and then the nodes by their numbers. */
  readonly children: readonly ChildProcess[];
  /** Starts a node again that was killed. */
  startNode(number: number): void;
}

/** The clients of a sample cluster. */
export interface SampleClients {
  readonly scheduler: string;
  readonly client: RawClient;
  readonly db: ReturnType<typeof createTransactionClient<'bytes'>>;
  readonly runtime: Runtime;
  readonly schedulerClient: GrpcSchedulerClient;
}

/** The browser of a test file. */
export interface BrowserFixture {
  readonly browser: Browser;
  /** Opens `URL/#/PATH` on a phone. The test fails if the page ends with an error, too wide, or with a fault of accessibility. */
  openAt(url: string, path: string, options?: BrowserContextOptions): Promise<Page>;
}

/** The browser and the cluster of a test file. */
export interface ConsoleFixture extends BrowserFixture {
  readonly cluster: SampleCluster;
  readonly sample: SampleClients;
  /** Opens a page of the first node, as `openAt` does. */
  open(path: string): Promise<Page>;
}

/** Starts a browser for the tests of the enclosing `describe`. */
export function useBrowser(): BrowserFixture {
  let browser: Browser;
  beforeAll(async () => {
    browser = await openBrowser();
    return () => browser.close();
  }, limitMs);
  return {
    get browser() {
      return browser;
    },
    async openAt(url, path, options) {
      const { page, complaints } = await openConsolePage(browser, url, path, stepLimitMs, options);
      onTestFinished(async () => {
        const found = await complaints();
        await page.close();
        expect(found).toEqual([]);
      }, limitMs);
      return page;
    },
  };
}

/** How a sample cluster differs from three plain nodes. */
export interface SampleOptions {
  readonly stores?: number;
  readonly regionBytes?: number;
  /** Lets the nodes run the scheduler. The tests may then begin before the replicas are in place. */
  readonly isSchedulerInside?: boolean;
  /** Further options for the command line of a node. */
  readonly optionsOfNode?: (number: number) => Readonly<Record<string, string | number>>;
}

/** Starts a cluster, its clients and a browser for the tests of the enclosing `describe`. */
export function useConsole(options: SampleOptions = {}): ConsoleFixture {
  let cluster: SampleCluster & { stop(): Promise<void> };
  let sample: SampleClients & { close(): Promise<void> };
  beforeAll(async () => {
    cluster = await startSampleCluster(options);
    sample = await connectSample(cluster);
  }, limitMs);
  afterAll(async () => {
    await sample?.close();
    await cluster?.stop();
  }, limitMs);
  const browsing = useBrowser();
  return {
    get browser() {
      return browsing.browser;
    },
    get cluster() {
      return cluster;
    },
    get sample() {
      return sample;
    },
    openAt: browsing.openAt,
    open: (path) => browsing.openAt(cluster.urls[0], path),
  };
}
