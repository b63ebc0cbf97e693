import process from 'node:process';
import { runLab } from '../program.js';
import { Account, INGRESS, install } from './account.js';
import { ACCOUNT_STEPS } from './account-steps.js';
import { CLUSTER_STEPS } from './cluster-steps.js';

const usage = `Usage: npm run test:long -- aws [OPTIONS]

Runs npm run aws against moto, a model of AWS, and boots a host on this machine for each instance. It needs root.
The short steps boot no instance. To try the command yourself, use: --only bucket --keep`;

const steps = [...ACCOUNT_STEPS, ...CLUSTER_STEPS];
process.exit(
  await runLab({ usage, steps, ingress: INGRESS, install, open: (site) => Account.open(site) }),
);
