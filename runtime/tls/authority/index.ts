export { Authority, type KeyAndCertificate, type Subject } from './authority.js';
export { OutOfOrder, ROTATION_STEPS, type RotationStep } from './rotation.js';
export {
  CertificateDirectory,
  IncompleteDirectory,
  type Certificate,
  type Process,
} from './certificate-directory.js';
