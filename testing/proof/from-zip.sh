#!/usr/bin/env bash
# from-zip.sh COMMAND...: runs the command in a download of the last commit: a ZIP without .git and without modes, which is
# unpacked into a path with spaces.
set -euo pipefail

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
git archive --format=zip --output="$folder/relevo.zip" HEAD
unzip -q "$folder/relevo.zip" -d "$folder/relevo main (1)"
cd "$folder/relevo main (1)"
find . -type f -exec chmod a-x {} +
"$@"
