/** Turns settings into environment variables, for `relevo run` and `relevo export --format shell`. */
import { SettingsError } from './error.js';
import { quoteKey, type Layer, type Setting } from './layers.js';

export interface Naming {
  /** Otherwise the names are in upper case. */
  readonly keepCase?: boolean | undefined;
  /** Variables that a setting may set, although they steer a loader or a shell. */
  readonly allow?: readonly string[] | undefined;
}

/** Linux's limit for `NAME=value`, without the zero byte at its end. */
const VARIABLE_BYTES_MAX = 128 * 1024 - 1;

/**
 * With these variables, the right to write a setting would be the right to run code on each host. No such list is
 * complete. It ignores case, as Windows, zsh and npm do.
 */
const STEERING_NAMES = [
  // Loaders, the C library and OpenSSL
  '(DY)?LD_.* LIBPATH GCONV_PATH GLIBC_TUNABLES LOCPATH NLSPATH OPENSSL_(CONF|ENGINES|MODULES)',
  // Shells. Bash evaluates what is assigned to the names of the second line.
  'PATH PATHEXT COMSPEC HOME SHELL ENV IFS BASH_.* (BASH|SHELL)OPTS PS[0-4] PROMPT_COMMAND (CD|F|MAIL)PATH',
  'S?RANDOM SECONDS OPTIND HISTCMD BASHPID MAILCHECK',
  'GLOBIGNORE ZDOTDIR XDG_CONFIG_(HOME|DIRS)',
  // Runtimes
  'NODE_(OPTIONS|PATH|REPL_EXTERNAL_MODULE|EXTRA_CA_CERTS|TLS_REJECT_UNAUTHORIZED) NPM_CONFIG_.* BUN_OPTIONS',
  'PYTHON(PATH|HOME|STARTUP|INSPECT|WARNINGS|BREAKPOINT|USERBASE|PLATLIBDIR|PYCACHEPREFIX)',
  'PERL5?LIB PERL5(OPT|DB) RUBY(OPT|LIB) GEM_(HOME|PATH) BUNDLE_GEMFILE PHPRC PHP_INI_SCAN_DIR LUA_(INIT|C?PATH).*',
  'CLASSPATH (_|JDK_)JAVA_OPTIONS JAVA_(TOOL_OPTIONS|OPTS|HOME) DOTNET_STARTUP_HOOKS (CORECLR|COR)_PROFILER.*',
  '(CATALINA|GRADLE|MAVEN)_OPTS ERL_[AZ]?FLAGS ERL_LIBS ELIXIR_ERL_OPTIONS NODE_COMPILE_CACHE',
  // Programs that run what a variable names
  'GIT_(SSH.*|EXEC_PATH|ASKPASS|CONFIG.*|EXTERNAL_DIFF|PAGER|EDITOR) SSH_ASKPASS LESS(OPEN|CLOSE)',
];
const STEERING = new RegExp(`^(${STEERING_NAMES.join(' ').replaceAll(' ', '|')})$`, 'i');
/** These could send a client and its password to another server. The last two choose the folder of its `.env`. */
const OURS = /^(RELEVO_.*|INIT_CWD|NPM_PACKAGE_JSON)$/i;

/**
 * Returns the settings by the names of their variables: `db/host` is `DB_HOST`. A later layer wins. Throws a
 * SettingsError for a setting that can't or may not be a variable.
 */
export function toVariables(layers: readonly Layer[], naming: Naming = {}): Map<string, Setting> {
  const variables = new Map(layers.flatMap((layer) => [...renameLayer(layer, naming)]));
  for (const [name, setting] of variables) {
    const problem = findProblem(name, setting.value, naming);
    if (problem !== null)
      throw new SettingsError(setting.key, `${quoteKey(setting.key)} ${problem}`);
  }
  return variables;
}

export function toVariableName(settingName: string, { keepCase = false }: Naming = {}): string {
  const plain = settingName.replace(/\W/gu, '_');
  return keepCase ? plain : plain.toUpperCase();
}

function renameLayer(layer: Layer, naming: Naming): Map<string, Setting> {
  const variables = new Map<string, Setting>();
  for (const [settingName, setting] of layer) {
    const name = toVariableName(settingName, naming);
    const other = variables.get(name);
    if (other !== undefined) {
      const text = `${quoteKey(other.key)} and ${quoteKey(setting.key)} would both be the variable ${name}; rename or delete one of them`;
      throw new SettingsError(setting.key, text);
    }
    variables.set(name, setting);
  }
  return variables;
}

function findProblem(name: string, value: string, { allow = [] }: Naming): string | null {
  if (name === '') return 'is the prefix itself, so its variable would have no name; delete it';
  if (/^\d/.test(name)) return 'would be a variable whose name begins with a digit; rename it';
  if (value.includes('\0')) return "has a zero byte, which a variable can't hold";
  const bytes = Buffer.byteLength(`${name}=${value}`);
  if (bytes > VARIABLE_BYTES_MAX)
    return `is too large for a variable: with its name, it has ${bytes} bytes, and the limit is ${VARIABLE_BYTES_MAX}`;
  if (STEERING.test(name) && !allow.includes(name))
    return `would set ${name}, which steers a loader or a shell; rename it, or add --allow ${name}`;
  if (OURS.test(name) && !allow.includes(name))
    return `would set ${name}, which steers Relevo itself; rename it, or add --allow ${name}`;
  return null;
}
