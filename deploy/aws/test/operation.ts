/** What an operator relies on, as questions to the templates and scripts: each gives what is wrong with them. */
import { ofType } from '../lib/resources.js';
import type { Templates } from '../lib/resources.js';

type Tree = Readonly<Record<string, unknown>>;

interface Agent {
  readonly logs: {
    readonly metrics_collected: {
      readonly prometheus: {
        readonly emf_processor: {
          readonly metric_declaration: readonly {
            readonly dimensions: readonly (readonly string[])[];
            readonly metric_selectors: readonly string[];
          }[];
        };
      };
    };
  };
  readonly metrics: {
    readonly aggregation_dimensions: readonly (readonly string[])[];
    readonly metrics_collected: Readonly<
      Record<string, { readonly measurement: readonly string[] }>
    >;
  };
}

const key = (metric: string, dimensions: readonly string[]): string =>
  `${metric} by ${[...dimensions].sort().join(', ')}`;

/** Every metric of our namespace with its dimensions, as the agent and the backup script publish them. */
function published(agent: string, backupScript: string): ReadonlySet<string> {
  const { logs, metrics } = JSON.parse(agent) as Agent;
  const scraped = logs.metrics_collected.prometheus.emf_processor.metric_declaration.flatMap(
    ({ dimensions, metric_selectors: selectors }) =>
      selectors.flatMap((selector) =>
        dimensions.map((each) => key(selector.replaceAll(/[\^$]/g, ''), each)),
      ),
  );
  // Each measurement is also published by dimensions that no alarm can know: the instance, the path.
  const measured = Object.entries(metrics.metrics_collected).flatMap(([plugin, { measurement }]) =>
    measurement.flatMap((name) =>
      metrics.aggregation_dimensions.map((each) => key(`${plugin}_${name}`, each)),
    ),
  );
  const put = [...backupScript.matchAll(/--metric-name (\w+)[^]*?--dimensions "([^"]+)"/g)].map(
    ([, name = '', dimensions = '']) =>
      key(
        name,
        dimensions.split(',').map((each) => each.split('=')[0] ?? ''),
      ),
  );
  return new Set([...scraped, ...measured, ...put]);
}

/** Alarms that would wait for ever: nobody publishes what they watch. */
export function deafAlarms({ hosts }: Templates, agent: string, backupScript: string): string[] {
  const known = published(agent, backupScript);
  return ofType(hosts, 'AWS::CloudWatch::Alarm')
    .map(([, { Properties = {} }]) => Properties)
    .filter(({ Namespace: namespace }) => namespace === 'Relevo')
    .map(({ MetricName: metric, Dimensions: dimensions }) =>
      key(
        String(metric),
        (dimensions as readonly Tree[]).map(({ Name: name }) => String(name)),
      ),
    )
    .filter((each) => !known.has(each));
}

/** What the runbooks make anew, by the command that makes it. */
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
