/** Programs that `npm run test:long -- etcd-clients` builds from etcd's newest release. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** The built form of this file is one folder deeper, in dist/. */
const ROOT = import.meta.url.endsWith('.ts') ? '../../..' : '../../../..';

const built = (name: string): string =>
  fileURLToPath(new URL(`${ROOT}/results/etcd-clients/go/bin/${name}`, import.meta.url));

export const GO_CROWD = built('crowd');
export const GO_HARNESS = built('harness');
export const GO_LARGE = built('large');
export const GO_ROBUSTNESS = built('robustness');
export const GO_STM = built('stm');
export const GO_TENANTS = built('tenants');
/** The installed etcd, if no newer one was built. */
export const NEWEST_ETCD = existsSync(built('etcd')) ? built('etcd') : 'etcd';
export const HOW_TO_BUILD =
  'npm run test:long -- etcd-clients --only go builds it, if Go is installed';
