/** Calls the `aws` command, and turns its errors into sentences with a remedy. */
import process from 'node:process';
import { COMMAND, Failure, run, type Output } from './terminal.js';

const ALLOWED_REGION =
  'A new account, or one for a course, may allow only one region: give --region the one in which the EC2 console works.';

/** The first pattern that matches the error counts. The codes are those of "Error codes for the Amazon EC2 API". */
const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [
    /Unable to locate credentials|profile .* could not be found/,
    'There are no AWS credentials. Run `aws configure` or `aws sso login`, or set AWS_PROFILE.',
  ],
  [
    /CreateOAuth2Token/,
    'Your `aws login` has ended, or was for another region. Run `aws login` with the --region of your cluster, and repeat the command.',
  ],
  [
    /credentials from container-role/,
    'The shell has lost its credentials. In CloudShell, choose Actions → Restart, which keeps your files, and repeat the command.',
  ],
  [
    /ExpiredToken|voc-cancel-cred|RequestExpired|InvalidClientTokenId|AuthFailure|SignatureDoesNotMatch|\bSSO\b|from sso/,
    'AWS does not accept your credentials. Renew them; an account for a course gives new ones each time that you start its lab. ' +
      'Also check that this region is enabled.',
  ],
  // The events of a stack have only the text of an error, and not its code.
  [
    /OptInRequired|SubscriptionRequired|needs a subscription|not subscribed to this service/,
    'AWS has not activated your account for this service or region yet. Finish the sign-up in the AWS console, with a payment method and a plan. ' +
      'The activation can take a day. Then run the same command again.',
  ],
  [
    /\(Blocked\)|account is currently blocked/,
    'AWS lets your account launch no instance until it has verified you. Look for its email, or open a case of the kind "Account and billing" ' +
      `in the AWS Support Center. Then run the same command again, or give up with \`${COMMAND} down\`.`,
  ],
  [
    /service control policy/,
    `A policy of your account forbids this, probably in this region. ${ALLOWED_REGION} Otherwise, ask the account's administrator.`,
  ],
  [
    /UnauthorizedOperation|AccessDenied|not authorized/,
    `Your AWS user lacks a right; docs/ec2.md lists those that it needs. ${ALLOWED_REGION}`,
  ],
  [
    /VcpuLimitExceeded|InstanceLimitExceeded/,
    'The instances exceed your quota of vCPUs. Raise "Running On-Demand Standard instances" in Service Quotas. Outside the free plan, you can ' +
      `also run \`${COMMAND} down\`, and then \`${COMMAND} up --type t2.micro\`, which needs one vCPU for each host.`,
  ],
  [
    /not eligible for Free Tier/,
    'The free plan does not allow this type. It allows t3.micro, which needs a quota of two vCPUs for each host. ' +
      `Raise "Running On-Demand Standard instances" in Service Quotas, or upgrade the plan. Then run \`${COMMAND} down\`, and begin again.`,
  ],
  [
    /PendingVerification|RequestLimitExceeded|Throttling/,
    'AWS cannot do this at the moment. Run the same command again later.',
  ],
  [
    /Could not connect to the endpoint|doesn't match a supported format/,
    'AWS cannot be reached. Check your network, and the name of the region.',
  ],
];

/** Returns the error of AWS, followed by the remedy if one is known. */
export function explain(error: string): Failure {
  // An encoded message has about a thousand characters, which only an administrator can decode.
  const text = error.replace(/Encoded authorization failure message: \S+/, '').trim();
  const remedy = REMEDIES.find(([pattern]) => pattern.test(text))?.[1];
  return new Failure(remedy === undefined ? text : `${text}\n${remedy}`);
}

/** The code of the error for a zone without a free instance. */
export const FULL_ZONE = 'InsufficientInstanceCapacity';

/** Replaces the text of AWS, which names no zone, or advises another one. */
export function explainFullZone(zone: string): Failure {
  return new Failure(
    `The zone ${zone} has no free instance of this type at the moment (${FULL_ZONE}).\n` +
      'Each host keeps its zone, so that the nodes stay in three. Run the same command again later; it continues here.',
  );
}

/** These variables override the user's profile, whose prompt or pager would need a terminal. */
function runAws(words: readonly string[]): Promise<Output> {
  return run('aws', words, { env: { ...process.env, AWS_CLI_AUTO_PROMPT: 'off', AWS_PAGER: '' } });
}

/**
 * Runs one call, such as `ec2 describe-subnets`, and returns its JSON. Each option is one word, or a list of words.
 * An empty answer gives undefined.
 */
export async function callAws<Answer>(
  region: string,
  call: string,
  options: Readonly<Record<string, string | readonly string[] | undefined>> = {},
): Promise<Answer> {
  const flags = Object.entries({ ...options, region, output: 'json' }).flatMap(([name, value]) =>
    (value as unknown) === undefined ? [] : [`--${name}`, value].flat(),
  );
  const { status, out, err } = await runAws([...call.split(' '), ...flags]);
  if (status !== 0) throw explain(err);
  return (out.trim() === '' ? undefined : JSON.parse(out)) as Answer;
}

/** Returns the region of the environment or of the user's profile, in the order of the `aws` command. */
export async function findRegion(environment: NodeJS.ProcessEnv): Promise<string> {
  const region =
    environment['AWS_REGION'] ?? environment['AWS_DEFAULT_REGION'] ?? (await readProfileRegion());
  if (region !== '') return region;
  throw new Failure(
    'No AWS region is set. Add the one that your EC2 console shows, as in --region us-east-2, or set AWS_REGION.',
  );
}

/** Returns '' if the profile has no region. The `aws` command then exits with 1. */
async function readProfileRegion(): Promise<string> {
  const { status, out, err } = await runAws(['configure', 'get', 'region']);
  if (status > 1) throw explain(err);
  return out.trim();
}
