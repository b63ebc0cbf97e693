/**
 * Assembles the CDK app of a cluster, for `cdk synth` and for relevo-aws. There are two stacks, so that the hosts can be
 * deleted while the data stays.
 */
import { BootstraplessSynthesizer, Validations } from 'aws-cdk-lib';
import type { App } from 'aws-cdk-lib';
import { AwsSolutionsChecks } from 'cdk-nag';
import { ClusterStack } from './cluster-stack.js';
import { DataStack } from './data-stack.js';
import { clusterStackName, dataStackName } from './plan.js';
import type { Plan } from './plan.js';

export interface Stacks {
  readonly data: DataStack;
  readonly hosts: ClusterStack;
}

/** Adds both stacks. They name no account and no region, so the templates are the same everywhere and need no lookups. */
export function addStacks(app: App, plan: Plan): Stacks {
  const stackProps = (stackName: string) => ({
    stackName,
    // The account needs no CDK bootstrap: the templates are self-contained, and need only their parameters.
    synthesizer: new BootstraplessSynthesizer(),
    tags: { 'relevo:cluster': plan.cluster },
  });
  const data = new DataStack(app, 'Data', plan, stackProps(dataStackName(plan)));
  const hosts = new ClusterStack(app, 'Hosts', plan, stackProps(clusterStackName(plan)));
  hosts.addStackDependency(data);
  return { data, hosts };
}

/** Adds the security rules of cdk-nag. cdk.json enables AWS's own validation. */
export function addChecks(app: App): void {
  Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
}
