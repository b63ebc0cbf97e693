/** Certificates as an operator has them: made by openssl, with nothing of Relevo in them. */
import { execFileSync, spawnSync } from 'node:child_process';
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { appendFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

export interface Request {
  /** The name of its authority. Default: it signs itself. */
  readonly by?: string;
  /** Default: `/CN=` and its name. */
  readonly subject?: string;
  /** Such as `DNS:ada,IP:127.0.0.1`. */
  readonly names?: string;
  /** The extended key usages. Default: none. */
  readonly usage?: string;
  readonly isAuthority?: boolean;
  /** Default: 30. */
  readonly days?: number;
  /** Default: a new one for ECDSA. */
  readonly key?: KeyObject;
}

export const LOOPBACK = 'DNS:localhost,IP:127.0.0.1';

/** `req -CA` needs OpenSSL 3. macOS has LibreSSL under the same name. */
export function hasOpenssl(): boolean {
  const { status, stdout } = spawnSync('openssl', ['version'], { encoding: 'utf8' });
  return status === 0 && Number(/^OpenSSL (\d+)/.exec(stdout)?.[1]) >= 3;
}

/** A temporary folder with `NAME.crt` and `NAME.key` for each certificate. */
export class OpensslFolder {
  readonly directory = mkdtempSync(join(tmpdir(), 'relevo-openssl-'));
  readonly #roots = new Set<string>();

  /** The file of the certificate also gets the intermediates above it. */
  issue(name: string, request: Request = {}): void {
    const { by, subject = `/CN=${name}`, names, usage, isAuthority = false, days = 30 } = request;
    const { key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey } = request;
    this.write(`${name}.key`, key.export({ type: 'pkcs8', format: 'pem' }));
    this.#openssl([
      ...['req', '-x509', '-config', '/dev/null', '-subj', subject, '-days', String(days)],
      ...['-key', `${name}.key`, '-out', `${name}.crt`],
      ...(by === undefined ? [] : ['-CA', `${by}.crt`, '-CAkey', `${by}.key`]),
      ...['-addext', `basicConstraints=CA:${isAuthority}`],
      ...(names === undefined ? [] : ['-addext', `subjectAltName=${names}`]),
      ...(usage === undefined ? [] : ['-addext', `extendedKeyUsage=${usage}`]),
    ]);
    if (by === undefined) this.#roots.add(name);
    else if (!this.#roots.has(by)) appendFileSync(this.path(`${name}.crt`), this.read(`${by}.crt`));
  }

  /** Writes a revocation list in PEM, and returns its path. */
  revoke(by: string, names: readonly string[]): string {
    const list = `${names.join('-')}.crl`;
    this.write('index', '');
    this.write('ca.cnf', '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n');
    const ca = ['ca', '-config', 'ca.cnf', '-cert', `${by}.crt`, '-keyfile', `${by}.key`];
    for (const name of names) this.#openssl([...ca, '-revoke', `${name}.crt`]);
    this.#openssl([...ca, '-gencrl', '-crldays', '1', '-out', list]);
    return this.path(list);
  }

  /** Writes a file with these certificates, without those above them. Returns its path. */
  bundle(...names: readonly string[]): string {
    const firsts = names.map((name) =>
      /^[^]+?END CERTIFICATE-----\n/.exec(this.read(`${name}.crt`)),
    );
    return this.write(`${names.join('+')}.pem`, firsts.join(''));
  }

  path(file: string): string {
    return join(this.directory, file);
  }

  read(file: string): string {
    return readFileSync(this.path(file), 'utf8');
  }

  /** Returns the path. */
  write(file: string, content: string | Buffer): string {
    writeFileSync(this.path(file), content);
    return this.path(file);
  }

  remove(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  #openssl(args: readonly string[]): void {
    execFileSync('openssl', args, { cwd: this.directory, stdio: 'pipe' });
  }
}
