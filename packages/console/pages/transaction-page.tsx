import { useState } from 'preact/hooks';
import type { AbortResult, HoldingTransaction, Transactions } from '../src/api/transactions.ts';
import { useChange } from './change.ts';
import { ChangeDialog } from './change-controls.tsx';
import { Column } from './column.tsx';
import { Notice } from './notice.tsx';
import { counted, span } from './quantity.ts';
import { useRead } from './read.ts';
import { post } from './request.ts';
import { sentence } from './sentence.ts';
import { View } from './view.tsx';

const intervalMs = 2_000;
const mostRows = 200;
const mostKeys = 6;

const outcomeTexts: Readonly<Record<AbortResult['outcome'], string>> = {
  aborted: 'was aborted, and its keys are free.',
  committed: 'had committed. All its writes stay, and its keys are free.',
  claimEnded: 'has lost its claim. It fails unless its commit was under way.',
  notFound: 'holds nothing any more.',
};

/** The page with the transactions that hold locks or claims. Each viewer has a list of their own, so the page asks for it again and again. */
export function TransactionPage() {
  const [asked, setAsked] = useState<HoldingTransaction | undefined>(undefined);
  const list = useRead<Transactions>('api/transactions', {}, { everyMs: intervalMs });
  const abort = useChange({
    send: (id: string) => post<AbortResult>('api/transactions/abort', { id }),
    done: ({ outcome }, id) => `Transaction ${id} ${outcomeTexts[outcome]}`,
    onDone: () => setAsked(undefined),
  });
  return (
    <>
      <View reading={list} what="the transactions">
        {(value) => <TransactionTable list={value} onAbort={setAsked} />}
      </View>
      {asked !== undefined && (
        <ChangeDialog
          change={abort}
          title="Abort this transaction?"
          confirm="Abort it"
          onConfirm={() => abort.start(asked.id)}
          onClose={() => setAsked(undefined)}
        >
          <p>
            Transaction {asked.id} of {asked.client?.text ?? 'an unknown client'} is rolled back, and its program gets
            an error. If it has committed meanwhile, all its writes stay.
          </p>
        </ChangeDialog>
      )}
    </>
  );
}

interface TableProps {
  readonly list: Transactions;
  readonly onAbort: (transaction: HoldingTransaction) => void;
}

function TransactionTable({ list: { isComplete, isEditable, notes, transactions }, onAbort }: TableProps) {
  const more = transactions.length - mostRows;
  return (
    <>
      <Notice role="alert" text={notes.map(sentence).join(' ')} />
      {transactions.length === 0 && isComplete && <p class="soft">No transaction holds a lock or a claim.</p>}
      {transactions.length > 0 && (
        <div class="scroll">
          <table class="transactions" aria-label="Transactions that hold locks or claims">
            <thead>
              <tr>
                <Column title="Transaction" />
                <Column title="Age" kind="number" />
                <Column title="Client" />
                <Column title="Holds" />
                <Column title="Waiting" />
              </tr>
            </thead>
            <tbody>
              {transactions.slice(0, mostRows).map((transaction) => (
                <Row key={transaction.id} transaction={transaction} onAbort={isEditable ? onAbort : undefined} />
              ))}
            </tbody>
          </table>
        </div>
      )}
      {more > 0 && <p class="soft">The table leaves out {counted(more, 'younger transaction')}.</p>}
    </>
  );
}

interface RowProps {
  readonly transaction: HoldingTransaction;
  readonly onAbort: ((transaction: HoldingTransaction) => void) | undefined;
}

function Row({ transaction, onAbort }: RowProps) {
  const { ageMs, claimCount, client, collections, id, isAbandoned, keys, lockCount, waiters } = transaction;
  const counts = [lockCount > 0 && counted(lockCount, 'lock'), claimCount > 0 && counted(claimCount, 'claim')];
  return (
    <tr>
      <th scope="row">
        <code>{id}</code>
        {onAbort && (
          <button
            type="button"
            class="abort"
            aria-label={`Abort transaction ${id}`}
            onClick={() => onAbort(transaction)}
          >
            Abort …
          </button>
        )}
      </th>
      <td class="number" data-label="Age">
        {span(ageMs)}
      </td>
      <td data-label="Client">
        {client?.text ?? 'Not known'}
        {isAbandoned && <div class="soft">It is silent, so the next writer removes the locks.</div>}
      </td>
      <td data-label="Holds">
        {counts.filter(Boolean).join(' and ')}
        {collections.length > 0 && ` in ${collections.join(', ')}`}
        {keys.slice(0, mostKeys).map(({ kind, text }) => (
          <div key={`${kind} ${text}`}>
            <code>{text}</code>
          </div>
        ))}
        {keys.length > mostKeys && <div class="soft">and more</div>}
      </td>
      <td data-label="Waiting">
        {waiters.length === 0 && <span class="soft">Nobody</span>}
        {waiters.slice(0, mostKeys).map(({ client: waiter, idleMs, text, waitedMs }, place) => (
          <div key={place}>
            {waiter.text}
            <div class="soft">
              at <code>{text}</code> for {span(waitedMs)}
              {idleMs >= 1_000 && `, until ${span(idleMs)} ago`}
            </div>
          </div>
        ))}
        {waiters.length > mostKeys && <div class="soft">and {waiters.length - mostKeys} more</div>}
      </td>
    </tr>
  );
}
