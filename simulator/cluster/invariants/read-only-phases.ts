/**
 * While the cluster is read-only, the committed log changes no key, lease or user. An operator who closes the cluster
 * learns the revision at which it stays.
 */
import type { ReferenceStore } from '../oracle/index.js';
import { PropertyBroken } from './broken.js';

export class ReadOnlyPhases {
  /** The data after the last entry, or null if the cluster was open then. */
  #closedData: string | null = null;
  readonly #closedRevisions = new Set<number>();

  constructor(private readonly reference: ReferenceStore) {
    reference.listen(() => this.#committed());
  }

  acknowledged(revision: number): void {
    if (this.#closedRevisions.has(revision)) return;
    throw new PropertyBroken('read-only', `the cluster was never closed at revision ${revision}`);
  }

  #committed(): void {
    const { isReadOnly } = this.reference;
    if (!isReadOnly && this.#closedData === null) return;

    const { revision, leases, authRevision } = this.reference;
    const ids = leases.map(({ lease }) => lease).join();
    const data = `revision ${revision}, users of revision ${authRevision}, leases [${ids}]`;
    if (data !== (this.#closedData ?? data))
      throw new PropertyBroken(
        'read-only',
        `a read-only cluster has changed from ${this.#closedData} to ${data}`,
      );
    this.#closedData = isReadOnly ? data : null;
    if (isReadOnly) this.#closedRevisions.add(revision);
  }
}
