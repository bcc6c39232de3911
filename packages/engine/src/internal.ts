export { crc32c } from './checksum.ts';
