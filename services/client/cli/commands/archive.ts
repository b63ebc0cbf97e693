/** `relevo archive` writes and verifies a continuous backup. docs/archive.md has its rules. */
import { setMaxListeners } from 'node:events';
import { mkdir } from 'node:fs/promises';
import { DIRECTORY_MODE } from '../../../../runtime/config/host/file-modes.js';
import { Archive, type FileSummary } from '../archive/archive.js';
import { Archiver } from '../archive/archiver.js';
import { Reporter } from '../archive/reporter.js';
import { Source } from '../archive/source.js';
import { verifyArchive } from '../archive/verify.js';
import { Connections } from '../connections.js';
import { ExitCode } from '../exit-code.js';
import { Invocation } from '../invocation.js';
import { withSubcommands, type Actions } from '../subcommands.js';

const ACTIONS: Actions<(invocation: Invocation, archive: Archive) => Promise<ExitCode>> = {
  run: ['LOCATION', follow],
  verify: ['LOCATION', verify],
};

export const archive = withSubcommands(
  'archive',
  'keep a continuous backup in a folder or in S3',
  ACTIONS,
  (run, invocation, [location = ''], _options: object) =>
    run(invocation, new Archive(invocation, location)),
  {
    options: (parser) =>
      parser
        .option(
          '--archive-interval <time>',
          'how often changes are saved (RELEVO_ARCHIVE_INTERVAL; default: 60s)',
        )
        .option(
          '--archive-days <days>',
          'how far back the archive must reach (RELEVO_ARCHIVE_DAYS; default: 7)',
        ),
    help: `
archive run LOCATION        saves each change, until you press Ctrl+C
archive verify LOCATION     lists revisions; exit code 1 for damage or a gap
restore LOCATION --at 2h    creates the data directory of a new node
revert --prefix app/ --to 2h --archive LOCATION

LOCATION is a folder, or s3://BUCKET/PATH. For S3, set AWS_REGION, and without
an IAM role AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. AWS_ENDPOINT_URL names
another server than Amazon's.`,
  },
);

async function follow(invocation: Invocation, archive: Archive): Promise<never> {
  const { cli, signal } = invocation;
  const settings = { ...invocation.settings, consistency: 'linearizable' } as const;
  // Many concurrent requests share the signal, which Node would report as a leak.
  setMaxListeners(Infinity, signal);
  const reporter = new Reporter(invocation);
  // Only the start creates the folder, and not its parent: a missing one may be a disk that is not mounted.
  if (!archive.location.includes('://')) {
    await mkdir(archive.location, DIRECTORY_MODE).catch((error: unknown) => {
      const { code, message } = error as NodeJS.ErrnoException;
      if (code !== 'EEXIST') reporter.log(message);
    });
  }
  for (;;) {
    // Each attempt connects again, because the cluster may have been restored.
    const connections = new Connections(cli);
    try {
      const source = await Source.connect(new Invocation(settings, cli, connections, signal));
      reporter.client = source.client;
      await new Archiver(source, archive, reporter).run();
    } catch (error) {
      await reporter.backOff(error);
    } finally {
      await connections.close();
    }
  }
}

async function verify({ print }: Invocation, archive: Archive): Promise<ExitCode> {
  const result = await verifyArchive(archive);
  const { spans, problems, files, bytes } = result;
  const newest = spans.at(-1)?.last.revision;
  const describe = ({ revision, takenAt }: FileSummary): string => `${revision} (${takenAt})`;
  if (print.isJson) print.json(result);
  else {
    for (const [index, { first, last }] of spans.entries()) {
      if (index > 0) print.line('GAP: the archive has nothing in between');
      print.line(`revisions ${describe(first)} to ${describe(last)}, from ${first.name}`);
    }
    for (const problem of problems) print.line(`BAD: ${problem}`);
    if (problems.length === 0)
      print.line(`${files} files with ${bytes} bytes are intact; newest revision ${newest ?? 0}`);
  }
  return problems.length === 0 && spans.length === 1 ? ExitCode.ok : ExitCode.negative;
}
