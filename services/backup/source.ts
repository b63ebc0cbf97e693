import type { ClientConfig } from '#runtime/config/index.js';
import type { ClusterView } from '#runtime/rpc/admin/admin.js';
import type { CallOptions, ReadOptions, RelevoClient } from '#library/index.js';
import type { Progress } from './progress.js';

/** The cluster from which a backup or an archive reads, with the user's settings. The command provides it. */
export interface Source {
  readonly settings: Pick<ClientConfig, 'timeoutMs' | 'tls'>;
  /** Ends all calls. */
  readonly signal: AbortSignal;
  /** Connects on first use. */
  client(): Promise<RelevoClient>;
  status(): Promise<ClusterView>;
  callOptions(): CallOptions;
  readOptions(): CallOptions & Pick<ReadOptions, 'consistency'>;
  /** Begins the reports about one piece of long work. */
  progress(): Progress;
  /** Resolves when the reader of standard output has taken all bytes. */
  flush(): Promise<void>;
}
