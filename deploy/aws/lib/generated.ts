/**
 * Generates the files in template/: plain CloudFormation templates for users without the CDK, and a diagram of each profile.
 * `bin/template.ts` writes them, and a test checks that the committed files are up to date.
 */
import { drawDeployment } from './picture.js';
import { createPlan } from './plan.js';
import { PROFILES } from './profile.js';
import { synthesizeTemplates } from './synthesis.js';

/** Returns the content of each file by its name. */
export function generateFiles(): ReadonlyMap<string, string> {
  const minimal = synthesizeTemplates(createPlan('relevo', PROFILES.minimal, 3));
  const production = synthesizeTemplates(createPlan('relevo', PROFILES.production, 3));
  const json = (value: unknown): string => `${JSON.stringify(value, null, 1)}\n`;
  return new Map([
    ['relevo-minimal-data.template.json', json(minimal.data)],
    ['relevo-minimal-hosts.template.json', json(minimal.hosts)],
    ['minimal.svg', drawDeployment('minimal', minimal)],
    ['production.svg', drawDeployment('production', production)],
  ]);
}
