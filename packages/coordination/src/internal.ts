export { revokeFormerSessions, type SessionList } from './embedded/session-list.ts';
