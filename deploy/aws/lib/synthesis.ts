/** Turns a plan into CloudFormation templates within this process, so that relevo-aws and the tests need no `cdk` command. */
import { App } from 'aws-cdk-lib';
import { addStacks } from './app.js';
import type { Plan } from './plan.js';
import type { Template, Templates } from './resources.js';

/** Returns the templates of both stacks. It skips the checks of cdk-nag, which `cdk synth` runs. */
export function synthesizeTemplates(plan: Plan): Templates {
  const app = new App({ context: { 'aws:cdk:disable-stack-trace': true } });
  const { data, hosts } = addStacks(app, plan);
  const assembly = app.synth();
  const template = (artefact: string): Template =>
    assembly.getStackArtifact(artefact).template as Template;
  return { data: template(data.artifactId), hosts: template(hosts.artifactId) };
}
