/**
 * Compresses the script or lesson in a shared link. A script with the files of a running cluster is long and
 * repetitive. A link is a prefix that says whether it is compressed, followed by base64url.
 */
import { SCRIPT_LIMITS } from '#simulator/playground/index.js';
import { fromArray, toArray } from '../data/bytes.js';

/** Shorter scripts stay uncompressed, so that other tools can read them. */
const UNCOMPRESSED_MAX = 4_000;
const UNCOMPRESSED = '1.';
const COMPRESSED = '2.';

/** Encodes any text for a link, such as a lesson. */
export const encodeText = (text: string): Promise<string> =>
  compressLink(UNCOMPRESSED + toBase64Url(new TextEncoder().encode(text)));

/** Rejects if the link was damaged. */
export async function decodeText(link: string): Promise<string> {
  const bytes = fromBase64Url((await decompressLink(link)).slice(UNCOMPRESSED.length));
  return new TextDecoder('utf-8', { fatal: true }).decode(bytes);
}

export async function compressLink(link: string): Promise<string> {
  if (link.length <= UNCOMPRESSED_MAX) return link;
  const bytes = fromBase64Url(link.slice(UNCOMPRESSED.length));
  return COMPRESSED + toBase64Url(await transform(bytes, new CompressionStream('deflate-raw')));
}

/** Rejects with a message that explains what is wrong with the link. */
export async function decompressLink(link: string): Promise<string> {
  if (!link.startsWith(COMPRESSED)) return link;
  const bytes = fromBase64Url(link.slice(COMPRESSED.length));
  return UNCOMPRESSED + toBase64Url(await transform(bytes, new DecompressionStream('deflate-raw')));
}

/** Limits the size of the output, because a short hostile link could expand to gigabytes. */
async function transform(bytes: Uint8Array, through: GenericTransformStream): Promise<Uint8Array> {
  const chunks: BlobPart[] = [];
  let length = 0;
  const reader = new Blob([bytes as BlobPart]).stream().pipeThrough(through).getReader();
  for (;;) {
    const { done, value } = (await reader.read()) as ReadableStreamReadResult<Uint8Array>;
    if (done) return new Uint8Array(await new Blob(chunks).arrayBuffer());
    length += value.length;
    if (length > SCRIPT_LIMITS.encodedMax) throw new Error('this link is too long');
    chunks.push(value as BlobPart);
  }
}

function fromBase64Url(text: string): Uint8Array {
  return toArray(atob(text.replaceAll('-', '+').replaceAll('_', '/')));
}

function toBase64Url(bytes: Uint8Array): string {
  return btoa(fromArray(bytes)).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
