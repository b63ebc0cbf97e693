/** Whether the commands of a page work for a user who has sudo, but cannot read the files of the service. */

/** Below these folders, only root and the service can read. */
const PRIVATE = /(?:\/var\/lib\/relevo|\/etc\/relevo\/[\w-]+|\bDATA_DIR)\/\S*/;
const PROGRAMS =
  /^(?:sudo|cat|cd|cp|diff|du|grep|head|less|ls|mv|relevo|rm|sha256sum|tail|tar|wc)\s/;

/** The simple commands of code blocks and of inline code. Text in quotes is left out: the user's shell passes it on. */
function commandsOf(page: string): readonly string[] {
  const blocks = /^ *```(\w*).*\n([^]*?)\n *```$/gm;
  const fenced = [...page.matchAll(blocks)].map(([, language, lines = '']) =>
    language === 'sh' ? lines : '',
  );
  const inline = [...page.replaceAll(blocks, '').matchAll(/`([^`]+)`/g)].map(
    ([, code = '']) => code,
  );
  return [...fenced, ...inline]
    .flatMap((code) =>
      code
        .replaceAll(/'[^'\n]*'/g, "''")
        .replaceAll(/ #.*/g, '')
        .split(/\n|&&|[|;]/),
    )
    .map((command) => command.trim())
    .filter((command) => PROGRAMS.test(command));
}

/**
 * Commands that name a private file without sudo, or leave it to the user's shell: with a pattern, a redirection or cd.
 * `relevo recover` writes files, so it must run as the user of the service.
 */
export function failingCommands(page: string): readonly string[] {
  return commandsOf(page).filter((command) => {
    const paths = command.split(/(?<![<>])\s+/).filter((word) => PRIVATE.test(word));
    if (paths.length === 0) return false;
    if (command.includes('relevo recover')) return !command.startsWith('sudo -u relevo ');
    return !/^sudo (?!cd )/.test(command) || paths.some((word) => /[*?<>]/.test(word));
  });
}
