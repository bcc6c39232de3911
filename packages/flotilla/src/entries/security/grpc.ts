export { openClient } from '@flotilla/security/grpc';
