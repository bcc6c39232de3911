export { intersectionOf } from './key-range.ts';
