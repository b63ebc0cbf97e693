/** TLS for the connections to etcd. */
import { readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';
import type { EtcdBackend } from '../../../runtime/config/index.js';
import type { Security } from '../../../runtime/rpc/session/index.js';
import type { Log } from '../../../runtime/telemetry/index.js';

/** With the names that Node.js has for them. */
export interface SecurityFiles {
  readonly ca?: Buffer;
  readonly cert?: Buffer;
  readonly key?: Buffer;
}

export class BackendSecurity {
  readonly #config: EtcdBackend;
  readonly #log: Log;
  #files: SecurityFiles;

  /** Throws if a file can't be read. */
  constructor(config: EtcdBackend, log: Log) {
    this.#config = config;
    this.#log = log;
    this.#files = read(config);
  }

  /** Read again for each connection, so that renewed certificates are used. */
  get files(): SecurityFiles {
    try {
      this.#files = read(this.#config);
    } catch (error) {
      this.#log('warn', 'certificates not read; the last ones stay in use', { error });
    }
    return this.#files;
  }

  /** For a connection to `address` (`host:port`). */
  for(address: string): Security {
    if (!this.#config.isSecure) return null;
    const host = address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');
    return {
      ...this.files,
      servername: isIP(host) === 0 ? host : 'etcd.invalid',
      checkServerIdentity: (_name, shown) => checkServerIdentity(host, shown),
    };
  }
}

function read({ authority, key, certificate }: EtcdBackend): SecurityFiles {
  return {
    ...(authority !== null && { ca: readFileSync(authority) }),
    ...(key !== null && { key: readFileSync(key) }),
    ...(certificate !== null && { cert: readFileSync(certificate) }),
  };
}
