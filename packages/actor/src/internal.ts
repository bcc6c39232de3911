export { Supervisor } from './supervisor.ts';
export { startThread, type Thread } from './thread.ts';
