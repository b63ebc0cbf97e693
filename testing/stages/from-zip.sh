#!/usr/bin/env bash
# A first use of a download of the last commit: a ZIP without .git and without modes, unpacked into a path with spaces.
# With --with-tests, `npm test` follows `npm start`.
set -euo pipefail

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
git archive --format=zip --output="$folder/relevo.zip" HEAD

unpack() {
  unzip -q "$folder/relevo.zip" -d "$folder/$1"
  cd "$folder/$1"
  find . -type f -exec chmod a-x {} +
}

unpack 'relevo main (1)'

# Five first commands at once. One installs and builds, and the others wait for it.
started=()
for service in leader follower proxy client; do
  npm run -s "$service" -- --help >"$folder/$service" &
  started+=($!)
done
npm start -- --smoke
for pid in "${started[@]}"; do wait "$pid"; done
for service in leader follower proxy client; do grep -q '^Usage: ' "$folder/$service"; done

if [[ -e node_modules/jest || -e node_modules/typescript ]]; then
  echo 'The first start has installed tools for development.'
  exit 1
fi

unpack 'relevo main (2)'
mkdir "$folder/bin"
timeout 2400 zsh -f testing/stages/paste-readme.zsh "$folder/bin" "$@"
