import { useRef, useState } from 'preact/hooks';
import type { ConfigEntries, ConfigEntryView, DeletedConfig } from '../src/api/coordination.ts';
import { visibleText } from '../src/visible-text.ts';
import { field, useAddress } from './address.ts';
import { Column } from './column.tsx';
import { AddDialog } from './config-dialogs.tsx';
import { counted, moment, whole } from './quantity.ts';
import { useRead } from './read.ts';
import { View } from './view.tsx';

const fields = { search: field.text(), page: field.positive(), deleted: field.flag() };

/** Lists the configuration values in pages, with a search over all keys. */
export function ConfigList({ chosen }: { readonly chosen: string }) {
  const { view, setView, linkTo } = useAddress(fields);
  const query = { search: view.search, page: String(view.page) };
  const reading = useRead<ConfigEntries>('api/config/entries', query, { everyMs: 2_000 });
  const [isAdding, setAdding] = useState(false);
  const linkToKey = (key: string): string => linkTo({}, `#/coordination/${encodeURIComponent(key)}`);
  // The controls stay while the next answer loads, and so keep the focus.
  const latest = useRef(reading.value);
  latest.current = reading.value ?? latest.current;
  const { isEditable, pageCount = 1 } = latest.current ?? {};
  const page = reading.value?.page ?? view.page;
  return (
    <section class="config" aria-labelledby="configuration-title">
      <h2 id="configuration-title">Configuration</h2>
      <div class="controls">
        <label>
          Search
          <input
            type="search"
            value={view.search}
            onInput={({ currentTarget }) => setView({ search: currentTarget.value, page: 1 }, { replace: true })}
          />
        </label>
        {isEditable && (
          <button type="button" onClick={() => setAdding(true)}>
            Add a value …
          </button>
        )}
        {pageCount > 1 && (
          <nav aria-label="Pages of the configuration">
            <PageButton text="Previous" onClick={page > 1 && (() => setView({ page: page - 1 }))} />
            <span>
              Page {page} of {pageCount}
            </span>
            <PageButton text="Next" onClick={page < pageCount && (() => setView({ page: page + 1 }))} />
          </nav>
        )}
      </div>
      <View reading={reading} what="the configuration">
        {(found) => (
          <>
            <p class="soft">{summaryOf(found, view.search)}</p>
            {found.entries.length > 0 && <Entries entries={found.entries} chosen={chosen} linkToKey={linkToKey} />}
          </>
        )}
      </View>
      <label class="controls">
        <input type="checkbox" checked={view.deleted} onChange={() => setView({ deleted: !view.deleted })} />
        Show deleted keys
      </label>
      {view.deleted && <DeletedKeys search={view.search} linkToKey={linkToKey} />}
      {isAdding && <AddDialog onClose={() => setAdding(false)} />}
    </section>
  );
}

/** Leads to the histories of deleted values. This reads the keys of all versions, so it is not repeated by itself. */
function DeletedKeys({ search, linkToKey }: { readonly search: string } & Pick<EntriesProps, 'linkToKey'>) {
  return (
    <View reading={useRead<DeletedConfig>('api/config/deleted', { search })} what="the deleted keys">
      {({ keys, matchCount }) => (
        <>
          <p class="soft">
            {counted(matchCount, 'deleted key')}
            {search !== '' && ` with “${search}”`}.{keys.length < matchCount && ` These are the first ${keys.length}.`}
          </p>
          <ul class="plain">
            {keys.map((key) => (
              <li key={key}>
                <a href={linkToKey(key)}>{visibleText(key)}</a>
              </li>
            ))}
          </ul>
        </>
      )}
    </View>
  );
}

function PageButton({ text, onClick }: { readonly text: string; readonly onClick: (() => void) | false }) {
  return (
    <button type="button" aria-disabled={onClick === false} onClick={onClick || undefined}>
      {text}
    </button>
  );
}

function summaryOf({ count, matchCount }: ConfigEntries, search: string): string {
  if (count === 0) return 'There are no values.';
  if (search === '') return `${counted(count, 'value')}.`;
  if (matchCount === 0) return `No key contains “${search}”.`;
  return `${whole(matchCount)} of ${counted(count, 'key')} ${matchCount === 1 ? 'contains' : 'contain'} “${search}”.`;
}

interface EntriesProps {
  readonly entries: readonly ConfigEntryView[];
  readonly chosen: string;
  readonly linkToKey: (key: string) => string;
}

function Entries({ entries, chosen, linkToKey }: EntriesProps) {
  return (
    <div class="scroll">
      <table class="pairs">
        <thead>
          <tr>
            <Column title="Key" />
            <Column title="Value" />
            <Column title="Changed" />
          </tr>
        </thead>
        <tbody>
          {entries.map(({ key, value, isEncrypted, isShortened, updatedAtMs, author }) => (
            <tr key={key} class={key === chosen ? 'chosen' : undefined}>
              <th scope="row">
                <a href={linkToKey(key)}>{visibleText(key)}</a>
              </th>
              <td>{isEncrypted ? <em>encrypted</em> : `${visibleText(value)}${isShortened ? '…' : ''}`}</td>
              <td class="time">
                {updatedAtMs === 0 ? '–' : moment(updatedAtMs)}
                {author !== '' && ` by ${author}`}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
