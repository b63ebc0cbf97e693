/**
 * Extracts the hosts, volumes and firewall rules of the templates as simple data. The diagram, the cost estimate, the tests and
 * the lab use these facts, so they describe what would really be deployed.
 */
import { applyConditions, ofType } from './resources.js';
import type { Resource, Template, Templates } from './resources.js';

export interface HostFact {
  readonly name: string;
  readonly instanceType: string;
  /** The index of its availability zone: 0, 1 or 2. */
  readonly zone: number;
  /** The logical id of its security group. */
  readonly group: string;
  readonly userData: string;
}

export interface VolumeFact {
  readonly node: string;
  readonly zone: number;
  readonly sizeGiB: number;
}

/** An ingress rule: TCP, from one security group to another. */
export interface IngressFact {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  readonly description: string;
}

type JsonObject = Readonly<Record<string, unknown>>;

const asObject = (value: unknown): JsonObject => (value ?? {}) as JsonObject;
const asString = (value: unknown, otherwise: string): string =>
  typeof value === 'string' ? value : otherwise;
const asArray = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : []);
const properties = (resource: Resource | undefined): JsonObject => asObject(resource?.Properties);

/** Returns the logical id that a `Ref` or `Fn::GetAtt` names, or `none` for any other value. */
export function findReference(value: unknown): string {
  const { Ref: ref, 'Fn::GetAtt': attribute } = asObject(value);
  return asString(ref ?? asArray(attribute)[0], 'none');
}

/** Renders a value as text. What CloudFormation would fill in appears as <NAME>. */
export function renderValue(value: unknown): string {
  if (typeof value === 'string') return value;
  const {
    'Fn::Join': join,
    'Fn::ImportValue': imported,
    'Fn::Base64': encoded,
    Ref: ref,
  } = asObject(value);
  if (encoded !== undefined) return renderValue(encoded);
  if (join !== undefined) {
    const [separator, parts] = asArray(join);
    return asArray(parts).map(renderValue).join(String(separator));
  }
  return `<${asString(imported ?? ref, 'something')}>`;
}

const readTag = (resource: Resource, key: string): string => {
  const found = asArray(properties(resource)['Tags'])
    .map(asObject)
    .find((each) => each['Key'] === key);
  return asString(found?.['Value'], '');
};

/** Returns one host for each Auto Scaling group, assuming that all parameters have their defaults. */
export function extractHosts(templates: Templates): readonly HostFact[] {
  const hosts = applyConditions(templates.hosts);
  return ofType(hosts, 'AWS::AutoScaling::AutoScalingGroup').map(([, group]) => {
    const launch = asObject(properties(group)['LaunchTemplate'])['LaunchTemplateId'];
    const data = asObject(properties(hosts.Resources[findReference(launch)])['LaunchTemplateData']);
    const networkInterface = asObject(asArray(data['NetworkInterfaces'])[0]);
    const groups = asArray(networkInterface['Groups'] ?? data['SecurityGroupIds']);
    return {
      name: readTag(group, 'relevo:host'),
      instanceType: String(data['InstanceType']),
      zone: zoneOfSubnet(hosts, findReference(asArray(properties(group)['VPCZoneIdentifier'])[0])),
      group: findReference(groups[0]),
      userData: renderValue(data['UserData']),
    };
  });
}

function zoneOfSubnet(hosts: Template, subnet: string): number {
  const zone = properties(hosts.Resources[subnet])['AvailabilityZone'];
  return Number(/zone-(\d)>$/.exec(renderValue(zone))?.[1] ?? NaN);
}

export function extractVolumes({ data }: Templates): readonly VolumeFact[] {
  return ofType(data, 'AWS::EC2::Volume').map(([, volume]) => ({
    node: readTag(volume, 'relevo:node'),
    zone: Number(asArray(asObject(properties(volume)['AvailabilityZone'])['Fn::Select'])[0]),
    sizeGiB: Number(properties(volume)['Size']),
  }));
}

/** Returns all ingress rules. Throws if a rule's source is not a security group, or if it allows anything but one TCP port. */
export function extractIngress({ hosts }: Templates): readonly IngressFact[] {
  const inline = ofType(hosts, 'AWS::EC2::SecurityGroup').flatMap(([id, group]) =>
    asArray(properties(group)['SecurityGroupIngress']).map((rule) => ({
      to: id,
      rule: asObject(rule),
    })),
  );
  const standalone = ofType(hosts, 'AWS::EC2::SecurityGroupIngress').map(([, rule]) => ({
    to: findReference(properties(rule)['GroupId']),
    rule: properties(rule),
  }));
  return [...inline, ...standalone].map(({ to, rule }) => {
    const from = findReference(rule['SourceSecurityGroupId']);
    if (from === 'none' || rule['IpProtocol'] !== 'tcp' || rule['FromPort'] !== rule['ToPort']) {
      throw new Error(`${to} lets in more than one TCP port of one group: ${JSON.stringify(rule)}`);
    }
    return { from, to, port: Number(rule['FromPort']), description: String(rule['Description']) };
  });
}
