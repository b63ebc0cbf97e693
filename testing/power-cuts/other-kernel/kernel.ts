/** The kernel of Debian 13, from the package archive that this machine uses. It is downloaded once. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';

const FOLDER = resolve('results/other-kernel');

/** apt gets lists of its own in the current folder, so that the packages of this machine stay as they are. */
const DOWNLOAD = `
set -euo pipefail
archive=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sort -u | sed -n 1p)
echo "deb [arch=amd64 signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive trixie main" >sources.list
mkdir -p lists/partial cache/archives/partial
touch status
own=(-o Dir::Etc::SourceList="$PWD/sources.list" -o Dir::Etc::SourceParts=- -o Dir::State::Lists="$PWD/lists"
  -o Dir::State::Status="$PWD/status" -o Dir::Cache="$PWD/cache" -o APT::Architecture=amd64 -o Acquire::Languages=none)
apt-get "\${own[@]}" -qq update
apt-get "\${own[@]}" -qq download "$(apt-cache "\${own[@]}" depends linux-image-cloud-amd64 | grep -o 'linux-image-[0-9].*')"
dpkg --extract linux-image-*.deb tree
xz --decompress --stdout tree/usr/lib/modules/*/kernel/drivers/block/loop.ko.xz >../loop.ko
mv tree/boot/vmlinuz-* ..
`;

export interface Kernel {
  readonly image: string;
  /** The module for loop devices. */
  readonly loop: string;
}

/** Throws if the download fails. Delete results/other-kernel/ to get Debian's newest build. */
export function debianKernel(): Kernel {
  if (findImage() === undefined) {
    const work = join(FOLDER, 'download');
    rmSync(work, { recursive: true, force: true });
    mkdirSync(work, { recursive: true });
    execFileSync('bash', ['-c', DOWNLOAD], { cwd: work, stdio: 'inherit' });
    rmSync(work, { recursive: true });
  }
  return { image: join(FOLDER, findImage() ?? ''), loop: join(FOLDER, 'loop.ko') };
}

function findImage(): string | undefined {
  const names = existsSync(FOLDER) ? readdirSync(FOLDER) : [];
  return names.find((name) => name.startsWith('vmlinuz-'));
}
