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
const TIMES: ReadonlySet<number> = new Set([0x17, 0x18]);
const PEM = /-----BEGIN X509 CRL-----([^-]+)-----END X509 CRL-----/g;

/** `file`: one list in DER, or several in PEM. Returns the numbers as `serialOf` does. Throws if it is no such list. */
export function revokedSerials(file: Buffer): Set<string> {
  const blocks = [...file.toString('latin1').matchAll(PEM)];
  const lists = blocks.map(([, text = '']) => Buffer.from(text, 'base64'));
  return new Set((lists.length === 0 ? [file] : lists).flatMap(serialsIn));
}

/** A serial number in hexadecimal digits, without leading zeros. */
export function serialOf(digits: string): string {
  return digits.toLowerCase().replace(/^0+/, '');
}

function serialsIn(der: Buffer): string[] {
  const fields = elementsIn(first(first(der, SEQUENCE), SEQUENCE));
  // The entries follow the dates. A certificate has no date at this level.
  const dateAt = fields.findIndex(({ tag }) => TIMES.has(tag));
  if (dateAt < 0) throw new Error('it has no date');
  const entries = fields.slice(dateAt).find(({ tag }) => tag === SEQUENCE);
  if (entries === undefined) return [];
  return elementsIn(entries.content).map(({ content }) =>
    serialOf(first(content, INTEGER).toString('hex')),
  );
}

function first(der: Buffer, tag: number): Buffer {
  const [element] = elementsIn(der);
  if (element?.tag !== tag) throw new Error('it has another structure');
  return element.content;
}

function elementsIn(der: Buffer): Element[] {
  const elements: Element[] = [];
  for (let at = 0; at < der.length;) {
    const short = der.readUInt8(at + 1);
    const lengthBytes = short < 0x80 ? 0 : short - 0x80;
    const start = at + 2 + lengthBytes;
    const end = start + (short < 0x80 ? short : der.readUIntBE(at + 2, lengthBytes));
    if (end > der.length) throw new Error('it is incomplete');
    elements.push({ tag: der.readUInt8(at), content: der.subarray(start, end) });
    at = end;
  }
  return elements;
}
