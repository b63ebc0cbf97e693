# shellcheck shell=bash
# Installs the software of a host for bootstrap.sh and upgrade.sh: Node.js, the link to the current release,
# and the systemd units. Each step is safe to repeat after an interruption.

readonly NODE_MIN=20.12
readonly NODE_RELEASES=https://nodejs.org/dist/latest-v24.x
readonly DNF_MEMORY_KIB_MIN=800000
readonly HOME_OF_RELEASES=${RELEVO_HOME:-/opt/relevo}
readonly COMMAND=${RELEVO_COMMAND:-/usr/local/bin/relevo}
readonly UNITS=${RELEVO_UNITS:-/etc/systemd/system}

# Gives the systemd units one path for Node.js. It leads to the system's Node.js, or else to the official build.
install_node() {
  local node
  if is_usable_node "$HOME_OF_RELEASES/node"; then return; fi
  mkdir -p "$HOME_OF_RELEASES"
  if ! node=$(find_node) && has_node_package; then
    install_package nodejs24 || install_package nodejs22 || true
  fi
  if node=$(find_node); then ln -sfn "$node" "$HOME_OF_RELEASES/node"; else download_node; fi
}

# At the first boot, an update of the SSM agent may hold the lock of rpm. dnf does not wait for that lock.
install_package() {
  local end=$((SECONDS + 300)) error
  dnf info -q "$1" >/dev/null || return
  until error=$(dnf install -q -y "$1" 2>&1); do
    ((SECONDS < end)) || { say "cannot install $1: $error" && return 1; }
    sleep "${RELEVO_RETRY_SECONDS:-3}"
  done
}

# Amazon Linux has current packages, but dnf needs more memory than the smallest instances have. Those of Ubuntu and
# Debian are too old.
has_node_package() {
  command -v dnf >/dev/null && (($(awk '/^MemTotal/ { print $2 }' /proc/meminfo) >= DNF_MEMORY_KIB_MIN))
}

# Amazon Linux keeps several major versions side by side, as node-24 and node-22.
find_node() {
  local candidate path
  for candidate in node-24 node-22 node node-20; do
    path=$(command -v "$candidate") || continue
    path=$(readlink -f "$path")
    # The units can't see home directories (nvm), and a snap does not start in their sandbox.
    if [[ ! $path =~ ^/(home|root)/|/snap$ ]] && is_usable_node "$path"; then
      echo "$path"
      return
    fi
  done
  return 1
}

is_usable_node() {
  [[ -x $1 && $("$1" --version 2>/dev/null) =~ ^v([0-9]+\.[0-9]+) ]] &&
    printf '%s\n' "$NODE_MIN" "${BASH_REMATCH[1]}" | sort --version-sort --check=quiet
}

# Installs only the `node` program, and verifies it with the checksums of its release.
download_node() {
  local machine line sum file work=$HOME_OF_RELEASES/downloading
  local get=(curl -fsSL --connect-timeout 10 --retry 2 --retry-connrefused)
  local remedy="allow outgoing HTTPS, or install Node.js $NODE_MIN or later; then run this command again"
  case $(uname -m) in
    x86_64) machine=x64 ;;
    aarch64) machine=arm64 ;;
    *) fail 1 "there is no download of Node.js for $(uname -m); install Node.js $NODE_MIN or later" ;;
  esac
  line=$("${get[@]}" "$NODE_RELEASES/SHASUMS256.txt" | grep -E "^[0-9a-f]{64}  node-v[0-9.]+-linux-$machine\.tar\.gz$") ||
    fail 1 "cannot download Node.js from $NODE_RELEASES; $remedy"
  read -r sum file <<<"$line"
  say "downloading $file"
  rm -rf "$work"
  mkdir "$work"
  "${get[@]}" -o "$work/$file" "$NODE_RELEASES/$file" || fail 1 "cannot download $NODE_RELEASES/$file; $remedy"
  [[ $(sha256sum <"$work/$file") == "$sum "* ]] || fail 1 "$file has the wrong SHA-256 checksum; run this command again"
  tar -xzf "$work/$file" -C "$work" --no-same-owner --strip-components=2 "${file%.tar.gz}/bin/node"
  is_usable_node "$work/node" || fail 1 "$file does not run on this system: $("$work/node" --version 2>&1)"
  sync "$work/node"
  mv -T "$work/node" "$HOME_OF_RELEASES/node"
  rm -rf "$work"
}

# make_user NAME
make_user() {
  id "$1" >/dev/null 2>&1 ||
    useradd --system --user-group --home-dir /nonexistent --shell /usr/sbin/nologin "$1"
}

# Only an upgrade may change the release, because it checks the new one and can roll back.
refuse_other_release() {
  local current=$HOME_OF_RELEASES/current
  [[ -e $current && $(readlink -f "$current") != "$1" ]] || return 0
  fail 2 "this host runs another artefact ($(basename "$(readlink -f "$current")")). To change to this one, first run: sudo bash install.sh upgrade"
}

# use_release DIR: points the link `current`, from which the service runs, to DIR. A rename is atomic, `ln -sf`
# is not.
use_release() {
  local release=$1
  ln -sfn "$release" "$HOME_OF_RELEASES/next"
  mv -T "$HOME_OF_RELEASES/next" "$HOME_OF_RELEASES/current"
  install_file 0755 "$HOME_OF_RELEASES/current/instance/relevo" "$COMMAND"
  if [[ $ROLE == proxy || -n $WITH_PROXY ]]; then
    install_file 0755 "$HOME_OF_RELEASES/current/instance/relevo-dashboard" "$COMMAND-dashboard"
  fi
}

# install_file MODE SOURCE TARGET: on a full disk, `install` alone leaves an empty target, and an empty script succeeds.
install_file() {
  install -D -m "$1" "$2" "$3.new" || fail 1 "cannot write $3"
  mv -T "$3.new" "$3"
}

unit_of_role() {
  case $ROLE in
    leader | follower) echo relevo-node.service ;;
    proxy) echo relevo-proxy.service ;;
    client) echo '' ;;
  esac
}

copy_units() {
  local file
  for file in "$HOME_OF_RELEASES"/current/instance/systemd/*; do install_file 0644 "$file" "$UNITS/${file##*/}"; done
}

install_units() {
  copy_units
  systemctl daemon-reload
  if [[ -n $(unit_of_role) ]]; then systemctl enable -q "$(unit_of_role)"; fi
  if is_node; then systemctl enable -q relevo-formed.service; fi
  if [[ -n $WITH_PROXY ]]; then systemctl enable -q relevo-proxy.service; fi
}

print_versions() {
  local system
  system=$(sed -n 's/^PRETTY_NAME="*\([^"]*\)"*$/\1/p' /etc/os-release)
  say "installed $("$COMMAND" --version), artefact $(basename "$(readlink -f "$HOME_OF_RELEASES/current")"), on $system"
}
