/**
 * The public interface for creating certificates. It is separate from ../index.ts, because @peculiar/x509 is slow to
 * load, and only `relevo certs` and tools need it.
 */
export { Authority, type KeyAndCertificate, type Subject } from './authority.js';
export { OutOfOrder, ROTATION_STEPS, type RotationStep } from './rotation.js';
export {
  CertificateDirectory,
  IncompleteDirectory,
  type Certificate,
  type Process,
} from './certificate-directory.js';
