/**
 * Decides when a certificate warns of its end, and says how to renew it. The logs, the commands, the dashboard and the
 * alert of Prometheus all use this rule. All times are in ms since 1970.
 */

const DAY_MS = 86_400_000;
/** `relevo certs`, `npm start` and `npm run aws` renew within this time, so they renew each certificate that warns. */
export const RENEWAL_DAYS = 30;

/**
 * What made a certificate, and so can renew it: `relevo certs`, `npm start`, `npm run aws`, or another authority.
 * With `chain`, a renewal does not help, because an intermediate or the root ends first.
 */
export type Maker = 'certs' | 'start' | 'aws' | 'other' | 'chain';

export interface Validity {
  readonly startsAt: number;
  readonly expiresAt: number;
  readonly maker: Maker;
}

/** Has the shape of the message in relevo/v1/status.proto, which describes the fields. */
export interface CertificateWarning {
  holders: string[];
  expiresAt: number;
  maker: string;
  lifetimeDays: number;
}

/** A certificate warns in its last 30 days, or in the last third of its lifetime if that is shorter. */
export function warningStart({ startsAt, expiresAt }: Validity): number {
  return expiresAt - Math.min(RENEWAL_DAYS * DAY_MS, (expiresAt - startsAt) / 3);
}

/** The number of whole days until the end. It is negative after the end. */
export function daysLeft(expiresAt: number, now: number): number {
  return Math.floor((expiresAt - now) / DAY_MS);
}

/** Returns undefined if it is too early for a warning, or if there is no certificate. */
export function checkValidity(
  holder: string,
  validity: Validity | null,
  now: number,
): CertificateWarning | undefined {
  if (validity === null || now < warningStart(validity)) return undefined;
  return { holders: [holder], expiresAt: validity.expiresAt, ...renewalOf(validity) };
}

/** Returns the warning of the certificate that expires first, with the holders of all. */
export function mergeWarnings(
  warnings: readonly (CertificateWarning | undefined)[],
): CertificateWarning | undefined {
  const present = warnings.filter((warning) => warning !== undefined);
  const holders = [...new Set(present.flatMap((warning) => warning.holders))];
  const [first] = present.sort((a, b) => a.expiresAt - b.expiresAt);
  return first && { ...first, holders };
}

/** For example: `the certificate of ada expires in 29 days`. */
export function describeExpiry({ holders, expiresAt }: CertificateWarning, now: number): string {
  const days = daysLeft(expiresAt, now);
  const time = ['less than a day', '1 day'][days] ?? `${days} days`;
  const end = days < 0 ? 'has expired, so new connections fail' : `expires in ${time}`;
  if (holders.length === 1) return `the certificate of ${holders.join()} ${end}`;
  return `the first of the certificates of ${holders.join(', ')} ${end}`;
}

type Renewal = Pick<CertificateWarning, 'maker' | 'lifetimeDays'>;

export function renewalOf({ startsAt, expiresAt, maker }: Validity): Renewal {
  return { maker, lifetimeDays: Math.max(1, Math.round((expiresAt - startsAt) / DAY_MS)) };
}

/** The next step, before and after the end. The dashboard translates these texts. */
export const RENEWAL_ADVICE = {
  certs:
    'to renew, run `relevo certs DIR --days {days}` where you made the certificates, and copy each folder to its host',
  start: 'to renew, stop the local cluster, and start it again',
  aws: 'to renew, run `npm run aws -- up` where you made the cluster, with the same --name and --region, if any',
  other: 'to renew, get a new certificate from your authority, and replace the files',
  chain:
    'replace the intermediate or root authority that ends first; if Relevo made it, start with `relevo certs DIR --rotate-authority trust`',
} as const satisfies Record<Maker, string>;

/** A later release may report a maker that this one does not know. */
export const toMaker = (name: string): Maker =>
  Object.hasOwn(RENEWAL_ADVICE, name) ? (name as Maker) : 'other';

export function adviseRenewal({ maker, lifetimeDays }: Renewal): string {
  return RENEWAL_ADVICE[toMaker(maker)].replace('{days}', String(lifetimeDays));
}

/** One line with the end and the next step. */
export function describeWarning(warning: CertificateWarning, now: number): string {
  return `${describeExpiry(warning, now)}; ${adviseRenewal(warning)}`;
}
