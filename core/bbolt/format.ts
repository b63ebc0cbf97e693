/**
 * The file format of bbolt, the B+tree in which etcd keeps its data. Source: go.etcd.io/bbolt, internal/common.
 * All numbers are little-endian, as on amd64 and arm64.
 *
 * A file consists of pages. Pages 0 and 1 are meta pages, which name the root of a tree. The values of that tree are
 * buckets, and each bucket names the root of its own tree. A node of a tree takes one page or several in a row:
 *
 *     header          page id (8 bytes), type (2), number of elements (2), further pages (4)
 *     leaf element    flags (4), distance from the element to its key (4), size of the key (4), size of the value (4)
 *     branch element  distance from the element to its key (4), size of the key (4), page id of the child (8)
 *
 * The keys and values follow the elements.
 */

export const HEADER_BYTES = 16;
export const ELEMENT_BYTES = 16;

/** The byte offsets of the fields in a header, a leaf element and a branch element. */
export const Header = { id: 0, type: 8, elements: 10, furtherPages: 12 } as const;
export const Leaf = { flags: 0, keyDistance: 4, keyBytes: 8, valueBytes: 12 } as const;
export const Branch = { keyDistance: 0, keyBytes: 4, child: 8 } as const;

export const PageType = { branch: 0x01, leaf: 0x02, meta: 0x04, freelist: 0x10 } as const;

/** The flag of a leaf element whose value is a bucket. */
export const BUCKET_FLAG = 0x01;
/** The page id of the root (8 bytes) and a counter (8). If the id is 0, the only leaf of the bucket follows. */
export const BUCKET_BYTES = 16;

export const MAGIC = 0xed0cdaed;
export const VERSION = 2;

/** The byte offsets of the fields in a meta page. */
export const Meta = {
  magic: 16,
  version: 20,
  pageBytes: 24,
  root: 32,
  freelist: 48,
  pages: 56,
  transaction: 64,
  checksum: 72,
  end: 80,
} as const;

export const viewOf = (bytes: Uint8Array): DataView =>
  new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

/** Computes the checksum of a meta page, which is the 64-bit FNV-1a hash of its fields. */
export function computeChecksum(metaPage: Uint8Array): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of metaPage.subarray(Meta.magic, Meta.checksum)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  return hash;
}
