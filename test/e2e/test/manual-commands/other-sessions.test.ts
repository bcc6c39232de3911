import { testSessions } from './session-tests.ts';

testSessions('other');
