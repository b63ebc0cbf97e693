/**
 * The CloudWatch alarms of the hosts' stack: an unhealthy node or proxy, a full disk, and a missing backup. Each alarm names
 * its runbook, and notifies one SNS topic. The metrics come from the agents on the hosts, and from AWS itself.
 */
import { Aws, CfnCondition, Duration, Fn } from 'aws-cdk-lib';
import { Alarm, ComparisonOperator, Metric, TreatMissingData } from 'aws-cdk-lib/aws-cloudwatch';
import type { AlarmProps } from 'aws-cdk-lib/aws-cloudwatch';
import { SnsAction } from 'aws-cdk-lib/aws-cloudwatch-actions';
import { PolicyStatement, ServicePrincipal } from 'aws-cdk-lib/aws-iam';
import { CfnSubscription, Topic } from 'aws-cdk-lib/aws-sns';
import { Construct } from 'constructs';
import type { ProxyBalancer } from './load-balancer.js';
import type { Plan } from './plan.js';

const NAMESPACE = 'Relevo';
const DISK_PERCENT_MAX = 80;

export class Alarms extends Construct {
  readonly #topic: Topic;
  readonly #plan: Plan;

  /** `email` is the value of a parameter, and may be empty. */
  constructor(scope: Construct, id: string, plan: Plan, email: string) {
    super(scope, id);
    this.#plan = plan;
    this.#topic = new Topic(this, 'Topic', { displayName: plan.cluster, enforceSSL: true });
    this.#allowAlarms();
    this.#subscribe(email);
    for (const { name } of plan.nodes) {
      this.#addHealthAlarm(name);
      this.#addDiskAlarm(name);
    }
    this.#addBackupAlarm();
  }

  get topicArn(): string {
    return this.#topic.topicArn;
  }

  watchBalancer({ targets, balancer }: ProxyBalancer): void {
    this.#addAlarm('UnhealthyProxy', {
      alarmDescription: 'A proxy is not ready. See docs/runbooks/replace-host.md',
      metric: new Metric({
        namespace: 'AWS/NetworkELB',
        metricName: 'UnHealthyHostCount',
        dimensionsMap: {
          LoadBalancer: balancer.loadBalancerFullName,
          TargetGroup: targets.targetGroupFullName,
        },
        statistic: 'Maximum',
        period: Duration.minutes(1),
      }),
      threshold: 1,
      evaluationPeriods: 3,
      comparisonOperator: ComparisonOperator.GREATER_THAN_OR_EQUAL_TO_THRESHOLD,
    });
  }

  /** Lets CloudWatch publish to the topic. The default policy allows that, but `enforceSSL` replaces it. */
  #allowAlarms(): void {
    this.#topic.addToResourcePolicy(
      new PolicyStatement({
        sid: 'AllowAlarmsOfThisAccount',
        principals: [new ServicePrincipal('cloudwatch.amazonaws.com')],
        actions: ['sns:Publish'],
        resources: [this.topicArn],
        conditions: { StringEquals: { 'aws:SourceAccount': Aws.ACCOUNT_ID } },
      }),
    );
  }

  #subscribe(email: string): void {
    const subscription = new CfnSubscription(this, 'Email', {
      topicArn: this.topicArn,
      protocol: 'email',
      endpoint: email,
    });
    subscription.cfnOptions.condition = new CfnCondition(this, 'HasEmail', {
      expression: Fn.conditionNot(Fn.conditionEquals(email, '')),
    });
  }

  /** One unhealthy node is worth an alarm, because with three nodes a second failure stops all writes. */
  #addHealthAlarm(host: string): void {
    this.#addAlarm(`Unhealthy-${host}`, {
      alarmDescription: `${host} is not healthy, or sends no metrics. Run relevo cluster, and see docs/runbooks/README.md`,
      metric: this.#hostMetric('relevo_node_healthy', host, 'Minimum'),
      threshold: 1,
      evaluationPeriods: 3,
      comparisonOperator: ComparisonOperator.LESS_THAN_THRESHOLD,
      treatMissingData: TreatMissingData.BREACHING,
    });
  }

  #addDiskAlarm(host: string): void {
    this.#addAlarm(`DiskFull-${host}`, {
      alarmDescription: `A disk of ${host} is more than ${DISK_PERCENT_MAX}% full. See docs/runbooks/grow-volume.md`,
      metric: this.#hostMetric('disk_used_percent', host, 'Maximum'),
      threshold: DISK_PERCENT_MAX,
      evaluationPeriods: 5,
      comparisonOperator: ComparisonOperator.GREATER_THAN_THRESHOLD,
    });
  }

  #addBackupAlarm(): void {
    this.#addAlarm('NoBackup', {
      alarmDescription: 'There was no backup for a day. See docs/runbooks/backup-restore.md',
      metric: new Metric({
        namespace: NAMESPACE,
        metricName: 'BackupsMade',
        dimensionsMap: { Cluster: this.#plan.cluster },
        statistic: 'Sum',
        period: Duration.days(1),
      }),
      threshold: 1,
      evaluationPeriods: 1,
      comparisonOperator: ComparisonOperator.LESS_THAN_THRESHOLD,
      treatMissingData: TreatMissingData.BREACHING,
    });
  }

  #hostMetric(metricName: string, host: string, statistic: string): Metric {
    return new Metric({
      namespace: NAMESPACE,
      metricName,
      // The dimension is not called `host`, because the CloudWatch agent sets and removes that one by itself.
      dimensionsMap: { cluster: this.#plan.cluster, host_name: host },
      statistic,
      period: Duration.minutes(1),
    });
  }

  #addAlarm(id: string, props: AlarmProps): void {
    new Alarm(this, id, props).addAlarmAction(new SnsAction(this.#topic));
  }
}
