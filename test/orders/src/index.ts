export { findInconsistencies, type OrdersState } from './consistency.ts';
export { FlotillaOrderEntry, type OrdersDatabase } from './flotilla-order-entry.ts';
export { OrdersLedger, type OrdersOutcome } from './ledger.ts';
export { type OrderEntry, serveRequest } from './order-entry.ts';
export {
  type CustomerChoice,
  drawRequest,
  type Inputs,
  middleOf,
  type OrdersRequest,
  present,
  recentOrders,
  stockAfter,
} from './requests.ts';
export {
  initialRows,
  lineDataLength,
  mostLines,
  type OrdersSize,
  type PaymentRow,
  type Row,
  type Table,
  type TableRow,
  upTo,
} from './tables.ts';
