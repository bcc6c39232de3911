export { accountCount, accountKeyOf, type LedgerState, type Transact, TransferLedger } from './transfer-ledger.ts';
