/**
 * The network of the hosts' stack: a subnet in each of three zones, the security groups, and a private DNS zone. Hosts find
 * each other by name, because a replaced instance gets a new address.
 */
import { Duration, Fn } from 'aws-cdk-lib';
import {
  FlowLogDestination,
  FlowLogTrafficType,
  GatewayVpcEndpointAwsService,
  IpAddresses,
  Peer,
  Port,
  SecurityGroup,
  Subnet,
  SubnetType,
  Vpc,
} from 'aws-cdk-lib/aws-ec2';
import type { ISubnet, IVpc } from 'aws-cdk-lib/aws-ec2';
import type { ILogGroup } from 'aws-cdk-lib/aws-logs';
import { ARecord, PrivateHostedZone, RecordTarget } from 'aws-cdk-lib/aws-route53';
import { Construct } from 'constructs';
import { exportName, PORTS, ZONES } from './plan.js';
import type { ExistingNetwork, Plan } from './plan.js';

/** This address is reserved for documentation (RFC 5737), so no host answers there. */
const NO_HOST = '192.0.2.1';
const NO_HOST_TTL_SECONDS = 5;

export class Network extends Construct {
  readonly vpc: IVpc;
  readonly hostedZone: PrivateHostedZone;
  /**
   * Answers for hosts that have not set their names yet. Without it, resolvers would cache "no such name" for up to 15
   * minutes. That time comes from the SOA record, which Route 53 creates and the template does not control.
   */
  readonly wildcard: ARecord;
  readonly nodes: SecurityGroup;
  readonly proxies: SecurityGroup;
  readonly clients: SecurityGroup;
  /** One subnet for each zone, in the order of the data stack's zones. */
  readonly subnets: readonly ISubnet[];
  readonly #plan: Plan;

  /** If the stack creates the network, refused connections are logged to `logs`. */
  constructor(scope: Construct, id: string, plan: Plan, logs: ILogGroup) {
    super(scope, id);
    this.#plan = plan;
    [this.vpc, this.subnets] =
      plan.existingNetwork === null ? this.#createVpc(logs) : this.#importVpc(plan.existingNetwork);
    this.hostedZone = new PrivateHostedZone(this, 'Names', {
      zoneName: plan.domain,
      vpc: this.vpc,
    });
    this.wildcard = new ARecord(this, 'Wildcard', {
      zone: this.hostedZone,
      recordName: '*',
      target: RecordTarget.fromIpAddresses(NO_HOST),
      ttl: Duration.seconds(NO_HOST_TTL_SECONDS),
    });
    this.nodes = this.#createSecurityGroup('Nodes', 'Relevo nodes');
    this.proxies = this.#createSecurityGroup('Proxies', 'Relevo proxies');
    this.clients = this.#createSecurityGroup(
      'Clients',
      'Clients of Relevo; add your own hosts to this group',
    );
    this.#addIngressRules();
  }

  /** All allowed connections. There is no other ingress, not even SSH. */
  #addIngressRules(): void {
    const { nodes, proxies, clients } = this;
    nodes.addIngressRule(nodes, Port.tcp(PORTS.peer), 'Raft, only between nodes');
    nodes.addIngressRule(nodes, Port.tcp(PORTS.session), 'An empty node asks for its cluster');
    nodes.addIngressRule(proxies, Port.tcp(PORTS.session), 'Requests from proxies');
    proxies.addIngressRule(clients, Port.tcp(PORTS.proxy), 'Requests');
    proxies.addIngressRule(clients, Port.tcp(PORTS.proxyHttp), 'Health, metrics, dashboard');
  }

  /** Lets clients reach `group`, which is in front of the proxies, on the proxies' port. */
  allowClients(group: SecurityGroup): void {
    group.addIngressRule(
      Peer.securityGroupId(this.clients.securityGroupId),
      Port.tcp(PORTS.proxy),
      'Requests of clients',
    );
  }

  /** An existing network is not changed, except that the private DNS zone is associated with it. */
  #importVpc({ vpcId, subnetIds }: ExistingNetwork): [IVpc, readonly ISubnet[]] {
    const availabilityZones = this.#zones();
    const vpc = Vpc.fromVpcAttributes(this, 'Vpc', { vpcId, availabilityZones });
    const subnets = subnetIds.map((subnetId, zone) =>
      Subnet.fromSubnetAttributes(this, `Subnet${zone}`, {
        subnetId,
        availabilityZone: availabilityZones[zone] ?? '',
      }),
    );
    return [vpc, subnets];
  }

  #zones(): string[] {
    return Array.from({ length: ZONES }, (_, zone) =>
      Fn.importValue(exportName(this.#plan, `zone-${zone}`)),
    );
  }

  #createVpc(logs: ILogGroup): [IVpc, readonly ISubnet[]] {
    const { natGateways } = this.#plan.profile;
    const subnets =
      natGateways > 0
        ? [
            { name: 'hosts', subnetType: SubnetType.PRIVATE_WITH_EGRESS, cidrMask: 20 },
            { name: 'outside', subnetType: SubnetType.PUBLIC, cidrMask: 26 },
          ]
        : [{ name: 'hosts', subnetType: SubnetType.PUBLIC, cidrMask: 20 }];
    const vpc = new Vpc(this, 'Vpc', {
      ipAddresses: IpAddresses.cidr('10.40.0.0/16'),
      availabilityZones: this.#zones(),
      natGateways,
      subnetConfiguration: subnets,
      restrictDefaultSecurityGroup: false,
      gatewayEndpoints: { s3: { service: GatewayVpcEndpointAwsService.S3 } },
      flowLogs: {
        refused: {
          trafficType: FlowLogTrafficType.REJECT,
          destination: FlowLogDestination.toCloudWatchLogs(logs),
        },
      },
    });
    return [vpc, natGateways > 0 ? vpc.privateSubnets : vpc.publicSubnets];
  }

  #createSecurityGroup(id: string, description: string): SecurityGroup {
    return new SecurityGroup(this, id, { vpc: this.vpc, description });
  }
}
