/**
 * Reads the serial numbers in a certificate revocation list (RFC 5280, 5.1) for files.ts.
 * As in etcd, neither the signature nor the dates of the list are checked, because the operator has chosen the file.
 *
 * This file does not use `X509Crl` of @peculiar/x509. That parser refuses more than 10,000 ASN.1 elements,
 * which is about 1,250 entries with a reason code. That parser also takes about 0.1 ms for each entry,
 * so reloading a list could delay heartbeats.
 */

/** A DER element (ITU-T X.690). It is encoded as a tag, a length and the content. */
interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

const INTEGER = 0x02;
const SEQUENCE = 0x30;
/** The tags of UTCTime and GeneralizedTime. */
const TIME_TAGS: ReadonlySet<number> = new Set([0x17, 0x18]);
/** If the first byte of a length has this bit, its other bits say how many bytes of length follow. */
const LONG_FORM = 0x80;
const PEM = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

/**
 * Returns the normalized serial numbers of one list in DER, or of several in PEM.
 * Throws if the file is not such a list.
 */
export function parseRevokedSerials(fileBytes: Buffer): Set<string> {
  const blocks = [...fileBytes.toString('latin1').matchAll(PEM)];
  const lists = blocks.map(([, text = '']) => Buffer.from(text, 'base64'));
  return new Set((lists.length === 0 ? [fileBytes] : lists).flatMap(readSerials));
}

/** Makes hexadecimal serial numbers comparable: it uses lower case, and removes leading zeros. */
export function normalizeSerial(digits: string): string {
  return digits.toLowerCase().replace(/^0+/, '');
}

function readSerials(der: Buffer): string[] {
  // The outer sequence is CertificateList. Its first element, TBSCertList, has the fields.
  const fields = splitElements(unwrap(unwrap(der, SEQUENCE), SEQUENCE));
  // The entries follow the dates. A certificate, given by mistake, has no date at this level and is refused.
  const dateIndex = fields.findIndex(({ tag }) => TIME_TAGS.has(tag));
  if (dateIndex < 0) throw new Error('the revocation list has no date');
  const entries = fields.slice(dateIndex).find(({ tag }) => tag === SEQUENCE);
  if (entries === undefined) return [];
  return splitElements(entries.content).map(({ content }) =>
    normalizeSerial(unwrap(content, INTEGER).toString('hex')),
  );
}

/** Returns the content of the first element, which must have this tag. */
function unwrap(der: Buffer, tag: number): Buffer {
  const [element] = splitElements(der);
  if (element?.tag !== tag) throw new Error(`expected a DER element with the tag ${tag}`);
  return element.content;
}

function splitElements(der: Buffer): Element[] {
  const elements: Element[] = [];
  for (let offset = 0; offset < der.length;) {
    const lengthByte = der.readUInt8(offset + 1);
    const extraBytes = lengthByte < LONG_FORM ? 0 : lengthByte - LONG_FORM;
    const start = offset + 2 + extraBytes;
    const end =
      start + (lengthByte < LONG_FORM ? lengthByte : der.readUIntBE(offset + 2, extraBytes));
    if (end > der.length) throw new Error('a DER element is truncated');
    elements.push({ tag: der.readUInt8(offset), content: der.subarray(start, end) });
    offset = end;
  }
  return elements;
}
