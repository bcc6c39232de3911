export {
  AccessList,
  Audit,
  CertificateError,
  type CertificateFiles,
  type Connecting,
  type Demand,
  type Grant,
  type Identity,
  type Logins,
  type Refusal,
  type TrustedSites,
  withCertificates,
} from '@flotilla/security';
