/** Both stacks of a cluster, with the checks that run at every synthesis. */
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

/** No account and no region, so the templates are the same everywhere and need no lookups. */
export function addStacks(app: App, plan: Plan): Stacks {
  const named = (stackName: string) => ({
    stackName,
    // The account needs no CDK bootstrap: the templates are self-contained, and need only their parameters.
    synthesizer: new BootstraplessSynthesizer(),
    tags: { 'relevo:cluster': plan.cluster },
  });
  const data = new DataStack(app, 'Data', plan, named(dataStackName(plan)));
  const hosts = new ClusterStack(app, 'Hosts', plan, named(clusterStackName(plan)));
  hosts.addStackDependency(data);
  return { data, hosts };
}

/** The rules of cdk-nag. The validation of AWS is switched on in cdk.json. */
export function addChecks(app: App): void {
  Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
}
