/** Checks of the templates and scripts for what an operator relies on. Each returns the problems that it finds. */
import { findReference, renderValue } from '../lib/facts.js';
import { applyConditions, ofType } from '../lib/resources.js';
import type { Template, Templates } from '../lib/resources.js';

type Tree = Readonly<Record<string, unknown>>;
type Labels = Readonly<Record<string, string>>;

interface Agent {
  readonly logs: {
    readonly metrics_collected: {
      readonly prometheus: {
        readonly emf_processor: {
          readonly metric_namespace: string;
          readonly metric_declaration: readonly {
            readonly dimensions: readonly (readonly string[])[];
            readonly metric_selectors: readonly string[];
          }[];
        };
      };
    };
  };
  readonly metrics: {
    readonly namespace: string;
    readonly append_dimensions?: Labels;
    readonly aggregation_dimensions: readonly (readonly string[])[];
    readonly metrics_collected: Readonly<
      Record<
        string,
        { readonly measurement: readonly string[]; readonly append_dimensions: Labels }
      >
    >;
  };
}

/** The texts of the files that decide which metrics reach CloudWatch. */
export interface MetricSources {
  readonly agent: string;
  readonly prometheus: string;
  readonly backupScript: string;
  /** The code that defines the metrics of a node. */
  readonly node: string;
}

const key = (
  namespace: unknown,
  metric: unknown,
  labels: Labels,
  names = Object.keys(labels),
): string =>
  `${String(namespace)} ${String(metric)} ${names
    .map((name) => `${name}=${labels[name] ?? '(missing)'}`)
    .sort()
    .join(' ')}`;

/** What the agent scrapes from a node: only metrics that exist, by labels that prometheus.yaml sets. */
function scraped({ agent, prometheus, node }: MetricSources): readonly string[] {
  const emf = (JSON.parse(agent) as Agent).logs.metrics_collected.prometheus.emf_processor;
  const labels = Object.fromEntries(
    [...prometheus.matchAll(/^ {10}(\w+): '(.*)'$/gm)].map(([, name = '', value = '']) => [
      name,
      value,
    ]),
  );
  return emf.metric_declaration.flatMap(({ dimensions, metric_selectors: selectors }) =>
    selectors
      .map((selector) => selector.replaceAll(/[\^$]/g, ''))
      .filter((name) => node.includes(`'${name}'`))
      .flatMap((name) =>
        dimensions.map((each) => key(emf.metric_namespace, name, labels, [...each])),
      ),
  );
}

/**
 * What the agent measures itself. With `append_dimensions` at the top, it removes the dimension `host`
 * (amazon-cloudwatch-agent, plugins/processors/ec2tagger/ec2tagger.go, updateOtelAttributes).
 */
function measured({ agent }: MetricSources): readonly string[] {
  const { metrics } = JSON.parse(agent) as Agent;
  return Object.entries(metrics.metrics_collected).flatMap(([plugin, settings]) => {
    const labels = Object.fromEntries(
      Object.entries(settings.append_dimensions).filter(
        ([name]) => name !== 'host' || metrics.append_dimensions === undefined,
      ),
    );
    return settings.measurement.flatMap((name) =>
      metrics.aggregation_dimensions.map((each) =>
        key(metrics.namespace, `${plugin}_${name}`, labels, [...each]),
      ),
    );
  });
}

function put({ backupScript }: MetricSources): readonly string[] {
  const call = /--namespace (\w+) --metric-name (\w+)[^]*?--dimensions "(\w+)=\$(\w+)"/g;
  return [...backupScript.matchAll(call)].map(([, namespace, metric, name = '', variable = '']) =>
    key(namespace, metric, { [name]: `@${variable}@` }),
  );
}

/** Alarms of the cluster `relevo` that can never fire, because no node or script publishes their metric. */
export function deafAlarms({ hosts }: Templates, sources: MetricSources): string[] {
  const published = [...scraped(sources), ...measured(sources), ...put(sources)].flatMap((each) =>
    ['ada', 'bob', 'cy'].map((name) => each.replace('@CLUSTER@', 'relevo').replace('@NAME@', name)),
  );
  return ofType(hosts, 'AWS::CloudWatch::Alarm')
    .filter(([, { Properties = {} }]) => {
      const { Namespace: namespace, MetricName: metric, Dimensions: dimensions } = Properties;
      const labels = (dimensions as { Name: string; Value: string }[]).map(
        ({ Name, Value }) => [Name, Value] as const,
      );
      const watched = key(namespace, metric, Object.fromEntries(labels));
      return !String(namespace).startsWith('AWS/') && !published.includes(watched);
    })
    .map(([id]) => id);
}

/** Alarms without an action, or with a topic whose policy does not let CloudWatch of this account publish. */
export function muteAlarms({ hosts }: Templates): string[] {
  const allows = (topic: string): boolean => {
    const statements = ofType(hosts, 'AWS::SNS::TopicPolicy')
      .flatMap(
        ([, { Properties = {} }]) =>
          (Properties['PolicyDocument'] as { Statement: Tree[] }).Statement,
      )
      .filter(
        (each) => findReference(each['Resource']) === topic && each['Action'] === 'sns:Publish',
      )
      .filter((each) => /"\*"|cloudwatch\.amazonaws\.com/.test(JSON.stringify(each['Principal'])))
      .filter((each) => holdsForAlarms((each['Condition'] ?? {}) as Record<string, Tree>));
    return statements.length > 0 && statements.every((each) => each['Effect'] === 'Allow');
  };
  return ofType(hosts, 'AWS::CloudWatch::Alarm')
    .filter(([, { Properties = {} }]) => {
      const topics = ((Properties['AlarmActions'] ?? []) as unknown[]).map(findReference);
      return topics.length === 0 || !topics.every(allows);
    })
    .map(([id]) => id);
}

const ALARM_REQUEST: Labels = {
  'aws:SecureTransport': 'true',
  'aws:SourceAccount': '<AWS::AccountId>',
};

const holdsForAlarms = (condition: Readonly<Record<string, Tree>>): boolean =>
  Object.entries(condition).every(([operator, wanted]) => {
    if (operator !== 'Bool' && operator !== 'StringEquals')
      throw new Error(`unknown operator ${operator}`);
    return Object.entries(wanted).every(
      ([name, value]) => ALARM_REQUEST[name] === renderValue(value),
    );
  });

/** Resources that need a right in IAM, or that name a resource which is not created, if an instance profile is given. */
export function needingRoles(template: Template): string[] {
  const { Resources: created } = applyConditions(template, {
    InstanceProfile: 'LabInstanceProfile',
  });
  const absent = Object.keys(template.Resources).filter((id) => !(id in created));
  return Object.entries(created)
    .filter(
      ([, resource]) =>
        /^(?:AWS::IAM::|AWS::Lambda::|Custom::|AWS::CloudFormation::Custom)/.test(resource.Type) ||
        absent.some((id) => JSON.stringify(resource).includes(`"${id}"`)),
    )
    .map(([id]) => id);
}

/** Groups whose hosts can ask for a name that does not exist yet, or get an answer that is cached for long. */
export function earlyHosts({ hosts }: Templates): string[] {
  const wildcards = ofType(hosts, 'AWS::Route53::RecordSet')
    .filter(
      ([, { Properties = {} }]) =>
        Properties['Name'] === '*.relevo.internal.' && Number(Properties['TTL']) <= 10,
    )
    .map(([id]) => id);
  return ofType(hosts, 'AWS::AutoScaling::AutoScalingGroup')
    .filter(([, { DependsOn: before = [] }]) => !wildcards.some((id) => before.includes(id)))
    .map(([id]) => id);
}

/** The resources that the runbooks replace, by the command that creates them. */
const REPLACEABLE: readonly (readonly [RegExp, string])[] = [
  [/relevo-aws new-volume|aws ec2 create-volume/, 'AWS::EC2::Volume'],
  [/aws s3 mb/, 'AWS::S3::Bucket'],
];

/**
 * Exports that a runbook would have to change while the hosts' stack uses them, which CloudFormation refuses.
 */
export function fixedByUse({ data, hosts }: Templates, runbooks: string): string[] {
  const used = new Set(
    [...JSON.stringify(hosts).matchAll(/"Fn::ImportValue":"([^"]+)"/g)].map(([, name]) => name),
  );
  const replaced = REPLACEABLE.filter(([command]) => command.test(runbooks)).map(
    ([, type]) => type,
  );
  const outputs = Object.values(data.Outputs ?? {}) as {
    Value: unknown;
    Export?: { Name: string };
  }[];
  return outputs.flatMap(({ Value: value, Export: exported }) => {
    if (exported === undefined || !used.has(exported.Name)) return [];
    const { Ref: ref, 'Fn::GetAtt': attribute } = value as Tree;
    const resource = data.Resources[String(ref ?? (attribute as unknown[] | undefined)?.[0])];
    return replaced.includes(resource?.Type ?? '') ? [exported.Name] : [];
  });
}

/** Policies that allow attaching a volume, but not the grant that EC2 needs for a customer-managed key. */
export function policiesWithoutGrant({ hosts }: Templates): string[] {
  return Object.entries(hosts.Resources).flatMap(([id, resource]) => {
    const text = JSON.stringify(resource);
    return text.includes('"ec2:AttachVolume"') && !text.includes('"kms:CreateGrant"') ? [id] : [];
  });
}
