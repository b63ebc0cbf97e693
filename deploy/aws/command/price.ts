/** What a cluster costs, by AWS's list prices for us-east-1. All are in USD for an hour. */
import type { Plan } from './plan.js';

const INSTANCES: Readonly<Record<string, number>> = {
  't2.micro': 0.0116,
  't3.micro': 0.0104,
  't3.small': 0.0208,
  't3.medium': 0.0416,
};
const PUBLIC_ADDRESS = 0.005;
/** 8 GiB of gp3, at 0.08 for a GiB and a month of 730 hours. */
const DISK = (8 * 0.08) / 730;

export function describePrice({ type, hosts }: Plan): string {
  const instance = INSTANCES[type];
  const hourly = hosts.length * ((instance ?? 0) + PUBLIC_ADDRESS + DISK);
  const price = `about ${hourly.toFixed(2)} USD an hour, or ${(24 * hourly).toFixed(2)} a day`;
  return instance === undefined
    ? `${hosts.length} disks and addresses cost ${price}. For the ${hosts.length} instances of ${type}, see https://aws.amazon.com/ec2/pricing`
    : `${hosts.length} instances of ${type}, with disks and addresses, cost ${price}. Regions other than us-east-1 cost a little more.`;
}
