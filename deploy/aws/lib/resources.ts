/**
 * The types of a CloudFormation template as JSON, and two functions to read one. The cost estimate, the tests and the lab use
 * them on finished templates, without loading the CDK.
 */

export interface Resource {
  readonly Type: string;
  readonly Properties?: Readonly<Record<string, unknown>>;
  readonly Condition?: string;
  readonly DependsOn?: readonly string[];
  readonly DeletionPolicy?: string;
  readonly UpdateReplacePolicy?: string;
  readonly UpdatePolicy?: Readonly<Record<string, unknown>>;
}

export interface Template {
  readonly Resources: Readonly<Record<string, Resource>>;
  readonly Parameters?: Readonly<Record<string, unknown>>;
  readonly Conditions?: Readonly<Record<string, unknown>>;
  readonly Outputs?: Readonly<Record<string, unknown>>;
}

export interface Templates {
  readonly data: Template;
  readonly hosts: Template;
}

/** Returns every resource of a type, with its logical id. */
export function ofType(template: Template, type: string): readonly (readonly [string, Resource])[] {
  return Object.entries(template.Resources).filter(([, resource]) => resource.Type === type);
}

type JsonObject = Readonly<Record<string, unknown>>;

/**
 * Returns the template as CloudFormation creates it: without the resources whose condition is false, and with one branch of each
 * Fn::If. A parameter that a chosen branch names gets its value, from `given` or its default. Throws at a condition
 * other than Fn::Equals and Fn::Not.
 */
export function applyConditions(
  template: Template,
  given: Readonly<Record<string, string>> = {},
): Template {
  const resolveParameter = (value: unknown): unknown => {
    const name = String((value as JsonObject)['Ref']);
    const parameter = template.Parameters?.[name] as JsonObject | undefined;
    return parameter === undefined ? value : (given[name] ?? parameter['Default']);
  };
  const evaluate = (condition: unknown): boolean => {
    const { 'Fn::Equals': equal, 'Fn::Not': not } = condition as Record<
      string,
      unknown[] | undefined
    >;
    if (not !== undefined) return !evaluate(not[0]);
    if (equal === undefined) throw new Error(`unknown condition ${JSON.stringify(condition)}`);
    return resolveParameter(equal[0]) === resolveParameter(equal[1]);
  };
  const choose = (_: string, value: unknown): unknown => {
    const branches = (value as JsonObject | null)?.['Fn::If'] as
      [string, unknown, unknown] | undefined;
    if (branches === undefined) return value;
    return resolveParameter(branches[evaluate(template.Conditions?.[branches[0]]) ? 1 : 2]);
  };
  const created = Object.entries(template.Resources).filter(
    ([, { Condition: name }]) => name === undefined || evaluate(template.Conditions?.[name]),
  );
  const text = JSON.stringify({ ...template, Resources: Object.fromEntries(created) });
  return JSON.parse(text, choose) as Template;
}
