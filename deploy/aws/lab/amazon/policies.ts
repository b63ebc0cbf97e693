/**
 * Checks each call of an instance against the policies of its role. Supports only what the template uses: Allow,
 * actions, resources with *, and the conditions below.
 */
import type { Permission } from '../../fake-aws/commands.js';
import { findReference, renderValue } from '../../lib/facts.js';
import { applyConditions, ofType } from '../../lib/resources.js';
import type { Template } from '../../lib/resources.js';

interface Statement {
  readonly Effect: string;
  readonly Action: unknown;
  readonly Resource: unknown;
  readonly Condition?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
}

type Tree = Readonly<Record<string, unknown>>;
const tree = (value: unknown): Tree => (value ?? {}) as Tree;
const list = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [value]);

export class Policies {
  readonly #hosts: Template;
  readonly #fill: (text: string) => string;

  /** `fill` replaces <NAME> by what the template would fill in. */
  constructor(hosts: Template, fill: (text: string) => string) {
    this.#hosts = applyConditions(hosts);
    this.#fill = fill;
  }

  /** Whether a statement of the host's role allows the call. The template has no Deny statements for roles. */
  allows(host: string, request: Permission): boolean {
    return this.#statements(host).some((statement) => this.#grants(statement, request));
  }

  #grants({ Effect, Action, Resource, Condition = {} }: Statement, request: Permission): boolean {
    return (
      Effect === 'Allow' &&
      list(Action).includes(request.action) &&
      list(Resource).some((each) => matches(this.#fill(renderValue(each)), request.resource)) &&
      Object.entries(Condition).every(([operator, wanted]) => holds(operator, wanted, request))
    );
  }

  /**
   * Follows the references from the host's group to its launch template, instance profile, role, and that role's
   * policies.
   */
  #statements(host: string): readonly Statement[] {
    const role = this.#roleOf(host);
    return ofType(this.#hosts, 'AWS::IAM::Policy')
      .filter(([, { Properties = {} }]) =>
        list(Properties['Roles']).some((each) => findReference(each) === role),
      )
      .flatMap(([, { Properties = {} }]) => {
        return list(tree(Properties['PolicyDocument'])['Statement']) as Statement[];
      });
  }

  #roleOf(host: string): string {
    const group = ofType(this.#hosts, 'AWS::AutoScaling::AutoScalingGroup').find(
      ([, { Properties = {} }]) =>
        list(Properties['Tags']).some(
          (tag) => tree(tag)['Key'] === 'relevo:host' && tree(tag)['Value'] === host,
        ),
    );
    const launch = tree(group?.[1].Properties)['LaunchTemplate'];
    const template = this.#properties(findReference(tree(launch)['LaunchTemplateId']));
    const profile = tree(tree(template['LaunchTemplateData'])['IamInstanceProfile'])['Arn'];
    return findReference(list(this.#properties(findReference(profile))['Roles'])[0]);
  }

  #properties(id: string): Tree {
    return tree(this.#hosts.Resources[id]?.Properties);
  }
}

/** `*` matches any text, as in AWS. */
function matches(pattern: string, text: string): boolean {
  const escaped = pattern.split('*').map((part) => part.replaceAll(/[.+?^${}()|[\]\\]/g, '\\$&'));
  return new RegExp(`^${escaped.join('.*')}$`).test(text);
}

/** Throws on an unknown condition operator, which would otherwise count as true. */
function holds(
  operator: string,
  wanted: Readonly<Record<string, unknown>>,
  { context = {} }: Permission,
): boolean {
  return Object.entries(wanted).every(([key, value]) => {
    const allowed = list(value);
    const given = context[key];
    if (operator === 'StringEquals') return given?.length === 1 && allowed.includes(given[0]);
    if (operator === 'ForAllValues:StringEquals') {
      return (given ?? []).every((each) => allowed.includes(each));
    }
    throw new Error(`the lab does not know the condition ${operator}`);
  });
}
