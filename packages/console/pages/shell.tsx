import type { ComponentType } from 'preact';
import { useEffect } from 'preact/hooks';
import type { Playground } from '../src/api/playground.ts';
import { usePlace } from './address.ts';
import { CoordinationPage } from './coordination-page.tsx';
import { DataBrowser } from './data-page.tsx';
import { DecisionPage } from './decision-page.tsx';
import { GlancePage } from './glance-page.tsx';
import { OutcomeBar } from './outcome.tsx';
import type { PageProps } from './page.ts';
import { PlaygroundPage } from './playground-page.tsx';
import { zone } from './quantity.ts';
import { QueuePage } from './queue-page.tsx';
import { ReachNotice } from './reach-notice.tsx';
import { useRead } from './read.ts';
import { RegionPage } from './region-page.tsx';
import { isOfDirectory, source } from './source.ts';
import { TopPage } from './top-page.tsx';
import { TransactionPage } from './transaction-page.tsx';

interface Page {
  readonly path: string;
  readonly title: string;
  readonly Content: ComponentType<PageProps>;
  /** Whether the page has the findings about the cluster's health. */
  readonly showsHealth?: true;
}

const nodePages: readonly Page[] = [
  { path: '', title: 'At a glance', Content: GlancePage, showsHealth: true },
  { path: 'top', title: 'Top', Content: TopPage },
  { path: 'regions', title: 'Regions', Content: RegionPage },
  { path: 'why', title: 'Why', Content: DecisionPage },
  { path: 'coordination', title: 'Coordination', Content: CoordinationPage },
  { path: 'data', title: 'Data', Content: DataBrowser },
  { path: 'queues', title: 'Queues', Content: QueuePage },
  { path: 'transactions', title: 'Transactions', Content: TransactionPage },
  { path: 'playground', title: 'Playground', Content: PlaygroundPage, showsHealth: true },
];

/** The directory of a program has no nodes and no scheduling to show. */
const directoryPages = ['data', 'queues', 'transactions', 'coordination', 'top'].flatMap((name) =>
  nodePages.filter(({ path }) => path === name),
);
const pages = isOfDirectory ? directoryPages : nodePages;

/** The frame of all pages, with the navigation. */
export function Shell() {
  const place = usePlace();
  const page = pages.find(({ path }) => path === place.path) ?? (pages[0] as Page);
  const isPlayground = Boolean(useRead<Playground>('api/playground').value?.nodes.length);
  const shown = pages.filter(({ path }) => path !== 'playground' || isPlayground);
  useEffect(() => {
    document.title = `${page.title} · Flotilla`;
    scrollTo(0, 0);
  }, [page]);
  return (
    <>
      <button type="button" class="skip" onClick={() => document.querySelector('main')?.focus()}>
        Skip to the content
      </button>
      <header>
        <span class="brand">Flotilla</span>
        <nav aria-label="Pages">
          {shown.map(({ path, title }) => (
            <a key={path} href={`#/${path}`} aria-current={path === page.path ? 'page' : undefined}>
              {title}
            </a>
          ))}
        </nav>
      </header>
      <main tabIndex={-1}>
        <h1>{page.title}</h1>
        {!isOfDirectory && !page.showsHealth && <ReachNotice />}
        <page.Content key={page.path} rest={place.rest} />
        <OutcomeBar />
      </main>
      <footer>
        Times are in the time zone {zone}. Everything here comes from this {source}; no request leaves it.
      </footer>
    </>
  );
}
