import { testSessions } from './session-tests.ts';

testSessions('cluster');
