/** Compresses what a URL contains. A script with the files of a running cluster is long and repetitive. */
import { SCRIPT_LIMITS } from '../../../simulator/playground/index.js';

/** Shorter scripts stay uncompressed, so that other tools can read them. */
const UNCOMPRESSED_MAX = 4_000;
const UNCOMPRESSED = '1.';
const PACKED = '2.';

/** For a text in a URL, such as a lesson. */
export const packedText = (text: string): Promise<string> =>
  packed(UNCOMPRESSED + textOf(new TextEncoder().encode(text)));

/** Rejects if the link was damaged. */
export async function unpackedText(link: string): Promise<string> {
  const bytes = bytesOf((await unpacked(link)).slice(UNCOMPRESSED.length));
  return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
}

export async function packed(link: string): Promise<string> {
  if (link.length <= UNCOMPRESSED_MAX) return link;
  const bytes = bytesOf(link.slice(UNCOMPRESSED.length));
  return PACKED + textOf(await piped(bytes, new CompressionStream('deflate-raw')));
}

/** Rejects with a message that explains what is wrong with the link. */
export async function unpacked(link: string): Promise<string> {
  if (!link.startsWith(PACKED)) return link;
  const bytes = bytesOf(link.slice(PACKED.length));
  return UNCOMPRESSED + textOf(await piped(bytes, new DecompressionStream('deflate-raw')));
}

async function piped(bytes: Uint8Array, through: GenericTransformStream): Promise<Uint8Array> {
  const pieces: BlobPart[] = [];
  let length = 0;
  const reader = new Blob([bytes as BlobPart]).stream().pipeThrough(through).getReader();
  for (;;) {
    const { done, value } = (await reader.read()) as ReadableStreamReadResult<Uint8Array>;
    if (done) return new Uint8Array(await new Blob(pieces).arrayBuffer());
    length += value.length;
    if (length > SCRIPT_LIMITS.encodedMax) throw new Error('this link is too long');
    pieces.push(value as BlobPart);
  }
}

function bytesOf(text: string): Uint8Array {
  const bytes = atob(text.replaceAll('-', '+').replaceAll('_', '/'));
  return Uint8Array.from(bytes, (character) => character.charCodeAt(0));
}

function textOf(bytes: Uint8Array): string {
  let text = '';
  for (const byte of bytes) text += String.fromCharCode(byte);
  return btoa(text).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
