# Pastes the README's first commands into an interactive zsh, the shell of macOS. Only node, npm and sh are on its PATH.
# Usage: zsh paste-readme.zsh EMPTY_FOLDER [--with-tests]
set -eu
zmodload zsh/zpty
ln -s $commands[node] $commands[npm] $commands[sh] $1
# npm's progress bar is one endless line. zpty needs quadratic time to read it, and npm then waits for its terminal.
zpty terminal "stty columns 200 rows 50; PATH=${(q)1} TERM=xterm NO_COLOR=1 npm_config_progress=false PS1='[status %?] ' $commands[zsh] -f -i"
trap 'zpty -d terminal' EXIT

# Reads up to the next prompt of zsh or Relevo. Fails unless a line contains the text.
expect() {
  local any_prompt='\[status <->\] |relevo\[*\]> ' line='' found=false
  until [[ $line == *(${~any_prompt}) ]]; do
    zpty -r -m terminal line "*($any_prompt|"$'\n)'
    print -rn -- $line
    if [[ $line == *$1* ]]; then found=true; fi
  done
  $found || { print -r "Expected: $1"; exit 1 }
}

paste() {
  zpty -w -n terminal $1$'\r'
  # The echo of the line may draw the prompt again.
  local echo
  zpty -r -m terminal echo $'*\n'
  print -r -- $1
  expect $2
}

typed=("${(@f)$(sed -n 's/^relevo\[.*\]> //p' README.md)}")
expect '[status 0]'
paste "$(sed -n '/^```sh/{n;p;q;}' README.md)" 'dashboard: http'
paste $typed[1] 'OK rev 2'
paste $typed[2] 'Lima (from '
paste $typed[3] 'Lima (from '
paste $typed[4] 'that write '
paste $typed[5] 'Lima (from '
# A node writes this file a moment after a write, so the key may still be missing.
paste $typed[6] 'cy/keys.txt:'
paste exit '[status 0]'
if [[ ${2-} == --with-tests ]]; then paste 'npm test' '[status 0]'; fi
