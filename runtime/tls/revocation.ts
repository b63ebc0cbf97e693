/**
 * Reads a certificate revocation list (RFC 5280, 5.1). As in etcd, only its serial numbers count: the operator has chosen
 * the file, so neither its signature nor its dates are checked.
 */

interface Element {
  readonly tag: number;
  readonly content: Buffer;
}

const INTEGER = 0x02;
const SEQUENCE = 0x30;
const TIME_TAGS: ReadonlySet<number> = new Set([0x17, 0x18]);
const PEM = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

/** `file`: one list in DER, or several in PEM. Returns the numbers as `normalizeSerial` does. Throws if it is no such list. */
export function parseRevokedSerials(file: Buffer): Set<string> {
  const blocks = [...file.toString('latin1').matchAll(PEM)];
  const lists = blocks.map(([, text = '']) => Buffer.from(text, 'base64'));
  return new Set((lists.length === 0 ? [file] : lists).flatMap(readSerials));
}

/** A serial number in hexadecimal digits, without leading zeros. */
export function normalizeSerial(digits: string): string {
  return digits.toLowerCase().replace(/^0+/, '');
}

function readSerials(der: Buffer): string[] {
  const fields = splitElements(unwrap(unwrap(der, SEQUENCE), SEQUENCE));
  // The entries follow the dates. A certificate has no date at this level.
  const dateIndex = fields.findIndex(({ tag }) => TIME_TAGS.has(tag));
  if (dateIndex < 0) throw new Error('it has no date');
  const entries = fields.slice(dateIndex).find(({ tag }) => tag === SEQUENCE);
  if (entries === undefined) return [];
  return splitElements(entries.content).map(({ content }) =>
    normalizeSerial(unwrap(content, INTEGER).toString('hex')),
  );
}

function unwrap(der: Buffer, tag: number): Buffer {
  const [element] = splitElements(der);
  if (element?.tag !== tag) throw new Error('it has another structure');
  return element.content;
}

function splitElements(der: Buffer): Element[] {
  const elements: Element[] = [];
  for (let offset = 0; offset < der.length;) {
    const lengthByte = der.readUInt8(offset + 1);
    const lengthBytes = lengthByte < 0x80 ? 0 : lengthByte - 0x80;
    const start = offset + 2 + lengthBytes;
    const end = start + (lengthByte < 0x80 ? lengthByte : der.readUIntBE(offset + 2, lengthBytes));
    if (end > der.length) throw new Error('it is incomplete');
    elements.push({ tag: der.readUInt8(offset), content: der.subarray(start, end) });
    offset = end;
  }
  return elements;
}
