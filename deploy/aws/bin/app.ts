/**
 * `cdk synth [-c profile=production] [-c nodes=5] [-c cluster=NAME] [-c vpc=ID -c subnets=ID,ID,ID]
 * [-c instanceType=t3.small] [-c instanceProfile=NAME]`
 */
import { App } from 'aws-cdk-lib';
import { addChecks, addStacks } from '../lib/app.js';
import { parseNetwork, createPlan } from '../lib/plan.js';
import { getProfile } from '../lib/profile.js';

const app = new App();
const readContext = (name: string, otherwise: string): string => {
  const value: unknown = app.node.tryGetContext(name);
  return typeof value === 'string' || typeof value === 'number' ? String(value) : otherwise;
};
const plan = createPlan(
  readContext('cluster', 'relevo'),
  getProfile(readContext('profile', 'minimal')),
  Number(readContext('nodes', '3')),
  parseNetwork(readContext('vpc', ''), readContext('subnets', '')),
  {
    instanceType: readContext('instanceType', ''),
    instanceProfile: readContext('instanceProfile', ''),
  },
);
addStacks(app, plan);
addChecks(app);
app.synth();
