import process from 'node:process';
import { runLab } from '../program.js';
import { FourHosts, ingressOfPage } from './four-hosts.js';
import { PRODUCTION_STEPS } from './steps.js';

const usage = `Usage: npm run test:long -- production [OPTIONS]

Boots four plain hosts on this machine, as root, and follows docs/production.md and docs/settings-for-programs.md.`;

process.exit(
  await runLab({
    usage,
    steps: PRODUCTION_STEPS,
    ingress: ingressOfPage(),
    open: (site) => FourHosts.open(site),
  }),
);
