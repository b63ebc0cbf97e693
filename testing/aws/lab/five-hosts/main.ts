import process from 'node:process';
import { runLab } from '../program.js';
import { FiveHosts, ingressOfPage } from './five-hosts.js';
import { PAGE_STEPS } from './steps.js';

const usage = `Usage: npm run test:long -- lab [OPTIONS]

Boots five plain hosts on this machine, as root, and follows docs/ec2.md on them.`;

process.exit(
  await runLab({
    usage,
    steps: PAGE_STEPS,
    ingress: ingressOfPage(),
    open: (site) => FiveHosts.open(site),
  }),
);
