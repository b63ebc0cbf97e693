export { Authority, type Issued, type Subject } from './authority.js';
export { OutOfOrder, ROTATION_STEPS, type RotationStep } from './rotation.js';
export { CertificateFolder, IncompleteFolder, type Certificate, type Process } from './folder.js';
