// The everyday words of readers, which the search must connect with the words of the manual.

/** Each word of a line finds the others, in any form that has the same stem. A word may be in only one line. */
export const SYNONYMS = [
  // Things
  'node server machine computer replica member',
  'aws ec2 amazon cloud',
  'instance vm',
  'zone az',
  'disk storage ssd ebs',
  'address ip url endpoint',
  'systemd daemon',
  'requirement prerequisite',
  'container docker',
  'kubernetes k8s',
  'mac macos macbook',
  'memory ram',
  'cpu processor',
  'directory folder',
  'data database',
  'dashboard ui gui visualize visualise animation',
  'prompt repl cli',
  'setting config configure',
  'library sdk',
  'program application app',
  'javascript js typescript',
  'go golang',
  'transaction txn',
  'cas swap',
  'expire expiry ttl',
  'lock mutex',
  'tls ssl encrypt',
  'certificate cert',
  'login auth authentication',
  'rights permission access',
  'monitoring metrics',
  'secure protect',
  'health healthy status',
  'quorum majority',
  'partition split',
  'linearizable consistent',
  'licence license',

  // Teaching
  'class classroom lecture workshop',
  'teach teacher instructor',
  'exercise homework assignment',
  'course tutorial',
  'lesson scenario',
  'beginner newcomer basics',
  'offline internet',

  // Events and actions
  'fail failure die dies dying dead crash outage',
  'survive tolerate resilient',
  'lose lost loss',
  'damage corrupt',
  'mistake accident accidentally',
  'problem troubleshoot debug diagnose',
  // The stemmer would make "ad" of "adding".
  'add adding create scale',
  'delete remove erase wipe destroy',
  'afresh fresh reset scratch',
  'stop quit shutdown',
  'restart reboot',
  'install setup deploy',
  'upgrade update',
  'restore recover recovery',
  'undo revert undelete',
  'write put insert',
  'read fetch retrieve',
  'kill terminate',
  'spread balance',
  'watch subscribe notify',
  'store persist durable',
  'move migrate',
  'show see view demo demonstrate',
  'choose pick',
  'differ compare comparison vs versus',

  // Amounts
  'continuous automatic',
  'cost price pay bill charge money expensive',
  'speed fast slow performance throughput latency benchmark',
  'size big large',
  'limit max maximum largest biggest',
];

/** The stemmer would confuse these nouns with the verbs "set", "follow" and "contain". */
export const NOUNS = new Set(['setting', 'follower', 'container']);

/** These parts of a question are replaced, because their single words mean something else. */
export const PHRASES = [
  [/\b(start(ing)? over|clean slate)\b/i, 'start afresh'],
  [/\b(shut|turn|switch)\w* (down|off)\b/i, 'stop'],
  [/\b(tear|take) ?down\b/i, 'remove'],
  [/\b(goes|go|went|is|are) (down|offline)\b/i, 'fails'],
  [/\bset(ting)? up\b/i, 'install'],
  [/\b(log|sign) in\b/i, 'login'],
  [/\bback(ing)? up\b/i, 'backup'],
  [/\b(rest|http) api\b/i, 'curl'],
  [/\bhigh(ly)? availab\w*/i, 'survive failure'],
  [/\bno leader\b/i, 'quorum lost'],
  [/\b(node version|version of node)\b(?!\.js)/i, 'Node.js version'],
  [/\bcommand line\b/i, 'commands'],
  // lunr's stop words have no contractions, so "what's" would search for "s".
  [/\b\w+n't\b|'(s|m|re|ve|ll|d)\b/gi, ''],
];

/** Words that say nothing about the subject of a question, besides lunr's stop words. */
export const FILLERS = new Set(
  'already another change explain happen happens know make mean means much need possible relevo take use using want way without work works'.split(
    ' ',
  ),
);
