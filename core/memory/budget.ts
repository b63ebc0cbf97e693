/**
 * Divides the memory of a process into parts, once, at its start. Every limit on a total of memory derives from one of
 * these parts, so the limits together cannot exceed the host. docs/decisions.md#memory-budget has the reasons.
 */
const MIB = 1024 * 1024;

/** The parts of the memory of one process, in bytes. A proxy has no data, snapshots or log, so these parts are 0. */
export interface MemoryBudget {
  /** Node.js, the code, and garbage that is not collected yet. */
  readonly runtime: number;
  /** Connections, requests, responses and watches. */
  readonly clients: number;
  /** The keys with their history. This size is the default of the quota. */
  readonly data: number;
  /** What the state takes beyond `data`: old versions that snapshots and readers keep, and free space in slabs. */
  readonly snapshots: number;
  /** Log entries that are cached, not applied yet, or on their way to a peer. */
  readonly log: number;
}

/** What a busy process needs without any data. The other parts are fractions of the rest. */
const PROGRAM_BYTES = { node: 192 * MIB, proxy: 144 * MIB };

const FRACTIONS = {
  node: { clients: 0.15, data: 0.37, snapshots: 0.23, log: 0.1 },
  proxy: { clients: 0.5, data: 0, snapshots: 0, log: 0 },
} as const;

/** Keys and log entries also take some of the JavaScript heap, which does not grow with a large host. */
const BYTES_MAX = { clients: Infinity, data: 16 * 1024 * MIB, snapshots: Infinity, log: 256 * MIB };

/** Calls and watches are in the JavaScript heap, so all of the part `clients` must fit there. */
const CLIENTS_FRACTION_OF_HEAP = 3 / 4;

/** Returns the memory of a node whose part `data` has this size, or null if no node has such a large part `data`. */
export function memoryForData(dataBytes: number): number | null {
  if (dataBytes > BYTES_MAX.data) return null;
  return PROGRAM_BYTES.node + Math.ceil(dataBytes / FRACTIONS.node.data);
}

/** Returns parts whose sum is `totalBytes`. `heapBytes` is V8's limit for the JavaScript heap. */
export function divideMemory(
  totalBytes: number,
  service: keyof typeof FRACTIONS,
  heapBytes = Infinity,
): MemoryBudget {
  const available = Math.max(totalBytes - PROGRAM_BYTES[service], totalBytes / 4);
  const part = (name: keyof typeof FRACTIONS.node): number =>
    Math.min(BYTES_MAX[name], Math.floor(available * FRACTIONS[service][name]));
  const parts = {
    clients: Math.min(part('clients'), Math.floor(heapBytes * CLIENTS_FRACTION_OF_HEAP)),
    data: part('data'),
    snapshots: part('snapshots'),
    log: part('log'),
  };
  return {
    ...parts,
    runtime: Object.values(parts).reduce((rest, bytes) => rest - bytes, totalBytes),
  };
}
