/** Everything that belongs to a lab has the lab's id in its name. So the cleanup finds it, and touches nothing else. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const PREFIX = 'relevo-lab-';

/** `id` is six hexadecimal digits. */
export interface LabNames {
  readonly id: string;
  /** Everything that the lab writes, its instances' disks included. */
  readonly folder: string;
  /** The name of the lab's control group and network namespace. The names of instances begin with it. */
  readonly group: string;
}

export const namesOf = (id: string): LabNames => ({
  id,
  folder: join(tmpdir(), PREFIX + id),
  group: PREFIX + id,
});
