export { directoryIdOf } from './directory-id.ts';
